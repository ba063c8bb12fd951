/** Errors of the built-in alerts. */
import { type OperationError, refused, tryLater } from '../../../runtime/base/errors.ts';

export const notificationFailed = (reason: string): OperationError => tryLater('notificationFailed', reason);

export const canaryFailed = (reason: string): OperationError => tryLater('canaryFailed', reason);

export const noAlertReceivers = (): OperationError =>
  refused('noAlertReceivers', {
    problem: 'No receiver of alerts is set.',
    fix: 'set alerts.email, alerts.webhook or alerts.alertmanager with "ringpost set".',
  });

export const alertTestFailed = (failed: number, all: number): OperationError =>
  refused('alertTestFailed', {
    problem: `The test failed for ${failed} of ${all} receivers.`,
    fix: 'check their settings, and that this node can connect to them.',
  });

export const unknownAlert = (name: string, names: readonly string[]): OperationError =>
  refused('unknownAlert', {
    problem: `There is no alert named ${JSON.stringify(name)}.`,
    fix: `use all, or one of ${names.join(', ')}.`,
  });

export const noSuchSilence = (name: string): OperationError =>
  refused('noSuchSilence', {
    problem: `There is no silence of ${name}.`,
    fix: 'run "ringpost alerts list" to see the silences, and give the same alert and --node.',
  });
