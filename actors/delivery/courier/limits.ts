/**
 * The limits of the courier, with their reasons. Timeouts follow RFC 5321 §4.5.3.2 where it names one. Each covers a complete
 * reply, however slowly it arrives.
 */
import { type DnsLimits, dnsLimits } from '../../base/dns/limits.ts';

export interface CourierLimits extends DnsLimits {
  /** For one address: a host that is down answers nothing at all, so the other hosts should have their turn soon. */
  readonly connectMsMax: number;
  /** §4.5.3.2.1 */
  readonly greetingMsMax: number;
  /** From the connection on until mail may be sent: greeting, EHLO, STARTTLS, EHLO, AUTH. */
  readonly openMsMax: number;
  /** §4.5.3.2.2, §4.5.3.2.3 */
  readonly commandMsMax: number;
  /** §4.5.3.2.4 */
  readonly dataMsMax: number;
  /** §4.5.3.2.5: of one block of a mail, until the system has taken it. */
  readonly blockMsMax: number;
  /** Size of such a block. It sets the slowest link on which a large message still finishes. */
  readonly blockBytes: number;
  /** §4.5.3.2.6 */
  readonly dotMsMax: number;
  /** Polite, and no more: the result is known already. */
  readonly quitMsMax: number;
  /**
   * An attempt ends so long before the queue takes it for lost, so that its result still comes in time; and a mail that waited
   * in hand is not begun when no more is left until that end.
   */
  readonly attemptMarginMs: number;

  /** One line of a reply. RFC 5321 §4.5.3.1.5 has 512; real ones are longer now and then. */
  readonly replyLineBytesMax: number;
  /** One reply, all its lines. */
  readonly replyBytesMax: number;
  readonly replyTextCharactersMax: number;
  /** What is told in one `finish`: the queue writes all of it in one turn, and a turn has its bounds. */
  readonly finishRecipientsMax: number;
  readonly finishTextBytesMax: number;

  /** Hosts and addresses that one dialogue tries, so that a domain with 100 MX records does not hold its place for hours. */
  readonly hostsMax: number;
  /** For each IP version. */
  readonly addressesPerHostMax: number;
  /** Servers that may defer one message in one attempt, in all and for each host name. Each costs a connection. */
  readonly deferralsMax: number;
  readonly deferralsPerHostMax: number;

  /** Mails of the first `begin`: of a server that is not known yet, few are in hand when it proves slow. */
  readonly firstMailsMax: number;
  /** Mails that one answer of the queue brings. */
  readonly mailsMax: number;
  /** Ask for as many mails as take about this long, judged by those before. */
  readonly mailsMs: number;
  /** A result waits so long for others that could share its commit, while the dialogue goes on. */
  readonly resultWaitMs: number;
  /** Wait before a `finish` that was not taken is sent again; doubles up to the next. */
  readonly repeatMsMin: number;
  readonly repeatMsMax: number;
  /** How long the request to send a final dot is repeated while the queue does not answer. Then the message is handed back. */
  readonly confirmMsMax: number;
  /** The longest time between two `keepAlive` or `finish` commands. The queue allows four seconds of silence. */
  readonly keepAliveMs: number;
  /** At shutdown, the time for reports to the queue after the last reply. Messages that were not handed back by then are fenced. */
  readonly lastReportMsMax: number;
  /** Further time for a reply when its timeout fired late, because the process was paused or starved. */
  readonly afterPauseMsMax: number;

  /**
   * A body up to this size is read at once, and a larger one in pieces of this size. It is four chunks of the store, so no chunk is
   * decoded twice, and below the 256 KiB from which the C library maps new pages for every buffer.
   */
  readonly pieceBytes: number;

  /** A dialogue without any reply of the server for so long counts as silent. */
  readonly silentMs: number;
  /** Part of the connections that silent dialogues may hold while others wait; then the oldest one is cut off. */
  readonly silentShare: number;
  /** A domain with dialogues that got no further one is asked again no sooner than this. */
  readonly askAgainMs: number;
  /** Domains that wait for a connection. Further ones are not noted: their queue tells again. */
  readonly domainsWaitingMax: number;
  /** Reports that are being written, together; a page that comes again later is how the others are met. */
  readonly reportsInHandMax: number;
  readonly reportsAtOnceMax: number;
}

const second = 1_000;
const minute = 60 * second;

export const courierLimits: CourierLimits = {
  connectMsMax: 30 * second,
  greetingMsMax: 5 * minute,
  openMsMax: 10 * minute,
  commandMsMax: 5 * minute,
  dataMsMax: 2 * minute,
  blockMsMax: 3 * minute,
  blockBytes: 64 * 1024,
  dotMsMax: 10 * minute,
  quitMsMax: 2 * second,
  attemptMarginMs: 15 * second,

  replyLineBytesMax: 8 * 1024,
  replyBytesMax: 64 * 1024,
  replyTextCharactersMax: 1_000,
  finishRecipientsMax: 200,
  finishTextBytesMax: 64 * 1024,

  hostsMax: 5,
  addressesPerHostMax: 2,
  deferralsMax: 5,
  deferralsPerHostMax: 2,

  firstMailsMax: 5,
  mailsMax: 20,
  mailsMs: 500,
  resultWaitMs: 500,
  repeatMsMin: 100,
  repeatMsMax: 5 * second,
  confirmMsMax: 20 * second,
  keepAliveMs: second,
  lastReportMsMax: 1_500,
  afterPauseMsMax: 30 * second,

  pieceBytes: 255 * 1024,

  silentMs: 3 * second,
  silentShare: 0.5,
  askAgainMs: 200,
  domainsWaitingMax: 100_000,
  reportsInHandMax: 1_000,
  reportsAtOnceMax: 4,

  ...dnsLimits,
};

/**
 * The limits for one message, with no step longer than `queue.attemptTimeout`. Network buffers hide the progress of a
 * large message, so its blocks and its final dot get that time once more for each piece. No limit is ever raised.
 */
export function stepLimits(limits: CourierLimits, attemptMsMax: number, sizeBytes: number): CourierLimits {
  const transferMsMax = attemptMsMax * (1 + Math.floor(sizeBytes / limits.pieceBytes));
  return {
    ...limits,
    connectMsMax: Math.min(limits.connectMsMax, attemptMsMax),
    greetingMsMax: Math.min(limits.greetingMsMax, attemptMsMax),
    openMsMax: Math.min(limits.openMsMax, 2 * attemptMsMax),
    commandMsMax: Math.min(limits.commandMsMax, attemptMsMax),
    dataMsMax: Math.min(limits.dataMsMax, attemptMsMax),
    blockMsMax: Math.min(limits.blockMsMax, transferMsMax),
    dotMsMax: Math.min(limits.dotMsMax, transferMsMax),
  };
}
