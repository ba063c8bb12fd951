/** All metrics of a node, collected from the subsystems. Importing this file has no side effects. */
import { accountMetrics } from '../actors/directory/account/metrics.ts';
import { backupMetrics } from '../actors/operations/backup/metrics.ts';
import { acmeMetrics } from '../actors/operations/certificates/metrics.ts';
import { courierMetrics } from '../actors/delivery/courier/metrics.ts';
import { queueMetrics } from '../actors/delivery/delivery-domain/metrics.ts';
import { sesMetrics } from '../actors/edge/http/ses/metrics.ts';
import { edgeMetrics } from '../actors/edge/metrics.ts';
import { eventMetrics } from '../actors/tracking/event-log/metrics.ts';
import { learningMetrics } from '../actors/inbound/inspect/learning/metrics.ts';
import { inspectionMetrics } from '../actors/inbound/inspect/metrics.ts';
import { scannerMetrics } from '../actors/inbound/inspect/scanners/metrics.ts';
import { objectMetrics } from '../actors/operations/object-storage/metrics.ts';
import { poolMetrics } from '../actors/delivery/pools/metrics.ts';
import { reportMetrics } from '../actors/delivery/reports/metrics.ts';
import { returnPathMetrics } from '../actors/tracking/return-path/metrics.ts';
import { suppressionMetrics } from '../actors/tracking/suppression/metrics.ts';
import { senderMetrics } from '../actors/tracking/senders/metrics.ts';
import { webhookMetrics } from '../actors/tracking/webhooks/metrics.ts';
import { discoveryMetrics } from '../cluster/discovery/metrics.ts';
import { clusterMetrics } from '../cluster/node/metrics.ts';
import { runtimeMetrics } from '../runtime/node/metrics.ts';
import { logMetrics } from '../runtime/observe/logs/metrics.ts';
import { mergeMetrics } from '../runtime/observe/metric-table.ts';
import { shippingMetrics } from '../runtime/observe/shipping/metrics.ts';
import { tracingMetrics } from '../runtime/observe/tracing/metrics.ts';
import { scrubMetrics } from '../runtime/store/scrub/metrics.ts';

export const metrics = mergeMetrics([
  edgeMetrics,
  sesMetrics,
  inspectionMetrics,
  learningMetrics,
  scannerMetrics,
  accountMetrics,
  courierMetrics,
  queueMetrics,
  poolMetrics,
  returnPathMetrics,
  eventMetrics,
  senderMetrics,
  suppressionMetrics,
  reportMetrics,
  webhookMetrics,
  backupMetrics,
  objectMetrics,
  acmeMetrics,
  shippingMetrics,
  clusterMetrics,
  discoveryMetrics,
  runtimeMetrics,
  scrubMetrics,
  logMetrics,
  tracingMetrics,
]);
