/** The errors of commands that reach a node with `--url`. None of them contains the token. */
import { type OperationError, refused, tryLater } from '../base/errors.ts';

export const tokenMissing = (): OperationError =>
  refused('tokenMissing', {
    problem: 'A remote node needs an operator token, but RINGPOST_TOKEN is not set.',
    fix: 'run "ringpost operator token NAME" on a node, and put the token in RINGPOST_TOKEN.',
  });

export const tokenMalformed = (): OperationError =>
  refused('tokenMalformed', {
    problem: 'RINGPOST_TOKEN is not an operator token, so it was not sent. Operator tokens begin with rpo_.',
    fix: 'set it to the output of "ringpost operator token NAME". Account tokens and join tokens do not work here.',
  });

export const plainHttp = (url: string): OperationError =>
  refused('tlsRequired', {
    problem: `${url} is not encrypted, so the token was not sent. Plain HTTP is allowed only on loopback.`,
    fix: 'use the https:// address of the node (https.listen), or an SSH tunnel to its http.listen.',
  });

export const nodeUnreachable = (url: string, cause: NodeJS.ErrnoException): OperationError =>
  tryLater(
    'nodeUnreachable',
    {
      problem: `Cannot connect to ${url} (${cause.code ?? cause.message}).`,
      fix: 'check the URL, that the node runs with https.listen set, and the firewall. Any node of the cluster can be used.',
    },
    cause,
  );

export const notTls = (url: string, cause: NodeJS.ErrnoException): OperationError =>
  refused(
    'tlsFailed',
    {
      problem: `The TLS handshake with ${url} failed (${cause.code}).`,
      fix: 'use the port of https.listen. A listener of http.listen on loopback takes http://.',
    },
    cause,
  );

export const certificateRejected = (url: string, cause: NodeJS.ErrnoException): OperationError =>
  refused(
    'certificateRejected',
    {
      problem: `The certificate of ${url} is not trusted, so the token was not sent: ${cause.message.replace(/; if the root CA.*/s, '')}.`,
      fix:
        cause.code === 'ERR_TLS_CERT_ALTNAME_INVALID'
          ? 'use a host name of the certificate in the URL.'
          : 'for a private CA or a self-signed certificate, name its PEM file with --cacert or RINGPOST_CACERT. Renew an expired one.',
    },
    cause,
  );

/** The response is not from the admin API. A proxy answers like this for a node that is down. */
export function notAdminApi(url: string, status: number): OperationError {
  if (status === 413) {
    return refused('requestTooLarge', {
      problem: `A proxy at ${url} refused the size of the request.`,
      fix: 'raise its limit on request bodies, or connect to the node directly.',
    });
  }
  if (status === 429 || status >= 500) {
    return tryLater('nodeUnreachable', {
      problem: `${url} answered with HTTP status ${status}. The command may have taken effect.`,
      fix: 'check the node and any proxy in front of it, then repeat the command.',
    });
  }
  return refused('foreignAnswer', {
    problem: `${url} answered with HTTP status ${status}, but not as the Ringpost admin API. Redirects are not followed.`,
    fix: 'check the URL, and upgrade the node if its version has no remote admin API.',
  });
}

/** @param what the command or option, as it was typed */
export const localOnly = (what: string, fix = 'run it on the machine of the node, without --url.'): OperationError =>
  refused('localOnly', {
    problem: `${what} works on the files and sockets of this machine, and cannot use a remote node.`,
    fix,
  });
