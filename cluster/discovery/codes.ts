/** Operating errors of service discovery. None of them affects mail or membership. */
import { type OperationError, refused, tryLater } from '../../runtime/base/errors.ts';

export const registryUnreachable = (url: string, reason: string): OperationError =>
  tryLater('registryUnreachable', {
    problem: `Cannot reach the service registry at ${url}: ${reason}.`,
    fix: 'check that the registry runs at this address. With TLS, check discovery.caFile and discovery.certificate.',
  });

export const registryDenied = (url: string, reason: string): OperationError =>
  refused('registryDenied', {
    problem: `The service registry at ${url} denied access: ${reason}.`,
    fix: 'check discovery.tokenFile, or discovery.username and discovery.passwordFile, and their permissions in the registry.',
  });

export const registryBadResponse = (url: string, reason: string): OperationError =>
  tryLater('registryBadResponse', {
    problem: `The service registry at ${url} sent an unexpected response: ${reason}.`,
    fix: 'check the health of the registry, the port in the URL, and whether the scheme needs +tls.',
  });

export const registryFileUnusable = (key: string, path: string, reason: string): OperationError =>
  refused('registryFileUnusable', {
    problem: `Cannot use ${path}, which ${key} names: ${reason}.`,
    fix: 'correct the path, the contents or the permissions of the file. It is read again at the next attempt.',
  });

export const registryPasswordMissing = (): OperationError =>
  refused('registryPasswordMissing', {
    problem: 'discovery.username is set, but there is no password.',
    fix: 'set discovery.passwordFile or the environment variable DISCOVERY_PASSWORD.',
  });
