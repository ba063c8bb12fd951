/** Errors of a node that cannot listen on its configured addresses. */
import { type OperationError, refused } from '../base/errors.ts';

export const addressTaken = (key: string, address: string): OperationError =>
  refused('addressTaken', {
    problem: `${key}: ${address} is in use by another program.`,
    fix: `stop that program ("ss -ltnp" shows it), or choose another address with --set ${key}=ADDRESS:PORT.`,
  });

export const addressNotPermitted = (key: string, address: string): OperationError =>
  refused('addressNotPermitted', {
    problem: `${key}: this user is not permitted to listen on ${address}.`,
    fix:
      'grant CAP_NET_BIND_SERVICE (with systemd: AmbientCapabilities=CAP_NET_BIND_SERVICE), ' +
      `or choose a port above 1023 with --set ${key}=ADDRESS:PORT.`,
  });

export const addressNotHere = (key: string, address: string): OperationError =>
  refused('addressNotHere', {
    problem: `${key}: ${address} is not an address of this machine.`,
    fix: `choose a local address ("ip address" lists them) with --set ${key}=ADDRESS:PORT.`,
  });

export const addressUnusable = (key: string, address: string, why: string): OperationError =>
  refused('addressUnusable', {
    problem: `${key}: cannot listen on ${address}: ${why}.`,
    fix: `choose another address with --set ${key}=ADDRESS:PORT.`,
  });
