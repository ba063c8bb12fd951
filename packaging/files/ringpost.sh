#!/bin/sh
# Runs Ringpost on the Node beside it. A link named sendmail, mailq or newaliases stands for a command.
# The callers of sendmail may have an empty PATH.
self=$(command -p readlink -f -- "$0") || exit 1
# Messages name the program by this path.
export _RINGPOST_WRAPPER="$self"
case ${0##*/} in
  sendmail) set -- sendmail "$@" ;;
  mailq) set -- sendmail -bp "$@" ;;
  newaliases) set -- sendmail -bi "$@" ;;
  *) _RINGPOST_WRAPPER=$0 ;;
esac
home=${self%/bin/*}/lib/ringpost
exec "$home/libexec/node" "$home/bin/ringpost.mjs" "$@"
