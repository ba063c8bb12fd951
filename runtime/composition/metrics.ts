/** All metrics of a node, collected from the subsystems. Importing this file has no side effects. */
import { accountMetrics } from '../../actors/account/metrics.ts';
import { backupMetrics } from '../../actors/backup/metrics.ts';
import { acmeMetrics } from '../../actors/certificates/metrics.ts';
import { courierMetrics } from '../../actors/courier/metrics.ts';
import { queueMetrics } from '../../actors/delivery-domain/metrics.ts';
import { sesMetrics } from '../../actors/edge/http/ses/metrics.ts';
import { edgeMetrics } from '../../actors/edge/metrics.ts';
import { eventMetrics } from '../../actors/event-log/metrics.ts';
import { learningMetrics } from '../../actors/inspect/learning/metrics.ts';
import { inspectionMetrics } from '../../actors/inspect/metrics.ts';
import { scannerMetrics } from '../../actors/inspect/scanners/metrics.ts';
import { objectMetrics } from '../../actors/object-storage/metrics.ts';
import { poolMetrics } from '../../actors/pools/metrics.ts';
import { reportMetrics } from '../../actors/reports/metrics.ts';
import { returnPathMetrics } from '../../actors/return-path/metrics.ts';
import { suppressionMetrics } from '../../actors/suppression/metrics.ts';
import { senderMetrics } from '../../actors/senders/metrics.ts';
import { webhookMetrics } from '../../actors/webhooks/metrics.ts';
import { discoveryMetrics } from '../../cluster/discovery/metrics.ts';
import { clusterMetrics } from '../../cluster/node/metrics.ts';
import { runtimeMetrics } from '../node/metrics.ts';
import { logMetrics } from '../observe/logs/metrics.ts';
import { mergeMetrics } from '../observe/metric-table.ts';
import { shippingMetrics } from '../observe/shipping/metrics.ts';
import { tracingMetrics } from '../observe/tracing/metrics.ts';
import { scrubMetrics } from '../store/scrub/metrics.ts';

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
