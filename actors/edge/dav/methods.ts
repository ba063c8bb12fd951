/** The tables of methods and reports. */
import { collectionLimits } from '../../user-data/collections/protocol.ts';
import { makeCollection, proppatch } from './collection-methods.ts';
import { freeBusyQuery, postToOutbox } from './free-busy.ts';
import { get, put, remove, transfer } from './item-methods.ts';
import { addressBookQuery, calendarQuery, multiget, syncCollection } from './item-reports.ts';
import { multistatus, responseFor, wantedBy } from './multistatus.ts';
import { expandProperty, principalMatch, principalSearch, searchablePropertySet } from './principal-reports.ts';
import { reportTargets } from './properties.ts';
import { DavError, type DavRequest, davLimits, type Reply } from './request.ts';
import { asksForMembers, membersOf, targetOf } from './resources.ts';
import { postShare } from './sharing.ts';
import { type Element, readDocument } from './xml.ts';

export interface Method {
  readonly run: (request: DavRequest) => Reply | Promise<Reply>;
  /** `davLimits.smallXmlBytes` by default. */
  readonly bodyBytesMax?: number;
  /** Replaces `bodyBytesMax` within address books. */
  readonly cardBytesMax?: number;
}

/** Returns a reply, or the responses of a Multi-Status. `reportTargets` decides which targets it gets. */
type Report = (request: DavRequest, target: never, report: Element) => Reply | Promise<Reply> | AsyncIterable<string>;

/** The value of the header DAV. */
export const complianceClasses: string = [
  '1, 3, access-control, extended-mkcol, calendar-access, calendar-auto-schedule, addressbook',
  'calendarserver-sharing, calendarserver-principal-property-search, inbox-availability',
].join(', ');

const reports: Readonly<Record<keyof typeof reportTargets, Report>> = {
  'cal:calendar-query': calendarQuery,
  'cal:calendar-multiget': multiget,
  'cal:free-busy-query': freeBusyQuery,
  'card:addressbook-query': addressBookQuery,
  'card:addressbook-multiget': multiget,
  'd:sync-collection': syncCollection,
  'd:expand-property': expandProperty,
  'd:principal-property-search': principalSearch,
  'd:principal-search-property-set': searchablePropertySet,
  'd:principal-match': principalMatch,
};

async function report(request: DavRequest): Promise<Reply> {
  const target = await targetOf(request);
  const root = await readDocument(request);
  if (root === null) throw new DavError(400, 'The body must name a report.');

  const name = root.name as keyof typeof reports;
  if (!(name in reports) || !reportTargets[name](target))
    throw new DavError(403, 'This URL does not support the report.', '<d:supported-report/>');

  const result = await reports[name](request, target as never, root);
  return 'status' in result ? result : multistatus(result);
}

async function* propfind(request: DavRequest): AsyncGenerator<string> {
  const target = await targetOf(request);
  const root = await readDocument(request);
  if (root !== null && root.name !== 'd:propfind') throw new DavError(400, 'The body must be a propfind.');

  const wanted = wantedBy(request, root);
  const members = asksForMembers(request, target) ? membersOf(request, target, wanted.readData !== null) : [];
  yield responseFor(request, target, wanted);
  for await (const member of members) yield responseFor(request, member, wanted);
}

async function post(request: DavRequest): Promise<Reply> {
  // A page of another site can make a browser post a form with a stored password, but not with these types.
  if (
    !/^(?:text\/calendar|(?:text|application)\/(?:[\w-]+\+)?xml) *(?:;[^,]*)?$/i.test(
      request.header('content-type') ?? '',
    )
  )
    throw new DavError(415, 'The Content-Type must be text/calendar or application/xml.');

  const target = await targetOf(request);
  if (target.kind === 'outbox') return await postToOutbox(request);
  if (target.kind === 'collection') return await postShare(request, target);
  throw new DavError(405, 'This URL does not support POST.');
}

export const methods: ReadonlyMap<string, Method> = new Map<string, Method>([
  ['OPTIONS', { run: () => ({ status: 200, headers: { allow: allowedMethods } }) }],
  ['PROPFIND', { run: (request) => multistatus(propfind(request)) }],
  ['PROPPATCH', { run: proppatch }],
  ['REPORT', { run: report, bodyBytesMax: davLimits.xmlBytes }],
  ['MKCOL', { run: (request) => makeCollection(request, 'd:mkcol') }],
  ['MKCALENDAR', { run: (request) => makeCollection(request, 'cal:mkcalendar') }],
  ['GET', { run: get }],
  ['HEAD', { run: get }],
  ['PUT', { run: put, bodyBytesMax: collectionLimits.itemBytes, cardBytesMax: davLimits.refusedCardBytes }],
  ['DELETE', { run: remove }],
  ['MOVE', { run: (request) => transfer(request, 'move') }],
  ['COPY', { run: (request) => transfer(request, 'copy') }],
  ['POST', { run: post }],
]);

export const allowedMethods: string = [...methods.keys()].join(', ');
