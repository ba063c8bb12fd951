/** The mail of a small architects' office, dated relative to now. All people and firms are invented. */
import { pdfOf } from '../../../support/attached-files.ts';
import type { Mail } from '../support/mail-import.ts';
import { barChart, encodedWord, filePart, landscape, multipart, textPart } from '../support/mime.ts';

interface Person {
  readonly name: string;
  readonly address: string;
}

interface Letter {
  readonly from: Person;
  /** By default the owner of the mailbox. */
  readonly to?: readonly Person[];
  readonly cc?: readonly Person[];
  readonly at: Date;
  /** Left out in a reply, which follows the message that it answers. */
  readonly subject?: string;
  readonly text: string;
  readonly html?: string;
  /** The mail client whose way of quoting a reply uses. */
  readonly client?: keyof typeof quoting;
  readonly inline?: readonly string[];
  readonly files?: readonly string[];
  readonly headers?: readonly string[];
  readonly folder?: string;
  /** By default `$seen`. */
  readonly keywords?: readonly string[];
}

type Written = Letter & { readonly subject: string; readonly html: string; readonly ids: readonly string[] };

const person = (name: string, address: string): Person => ({ name, address });
const maya = person('Maya Okafor', 'maya@example.org');
const jonas = person('Jonas Weber', 'jonas@example.org');
const priya = person('Priya Raman', 'priya@example.org');
const helen = person('Helen Marsh', 'h.marsh@eastbrook.example');
const tomas = person('Tomás Ferreira', 'tomas@ferreira-engineers.example');
const claire = person('Claire Dubois', 'claire@atelier-dubois.example');
const sam = person('Sam Whitlock', 'sam@whitlock-joinery.example');
const erik = person('Erik Lindqvist', 'erik@example.net');

const unread: readonly string[] = [];
const flagged = ['$seen', '$flagged'];
const dayMs = 86_400_000;
const minutesAgo = (minutes: number): Date => new Date(Date.now() - minutes * 60_000);
/** @param time hours and minutes in UTC, such as 930 */
const daysAgo = (days: number, time: number): Date =>
  new Date(new Date(Date.now() - days * dayMs).setUTCHours(Math.floor(time / 100), time % 100, 0, 0));

const pdf = (name: string, line: string): string => filePart('application/pdf', name, pdfOf(`(${line}) Tj`));
const htmlOf = (text: string): string =>
  text.replace(/^.*$/gm, (line) => `<div>${line.replaceAll('&', '&amp;') || '<br>'}</div>`).replaceAll('\n', '');
const mailboxes = (people: readonly Person[]): string =>
  people.map(({ name, address }) => `${encodedWord(name)} <${address}>`).join(', ');
const dateOf = ({ at }: Letter): string =>
  at.toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short', timeZone: 'UTC' }).replace(',', ' at');
const wrote = (old: Written): string => `On ${dateOf(old)}, ${old.from.name} <${old.from.address}> wrote:`;
const escaped = (text: string): string => text.replaceAll('<', '&lt;').replaceAll('>', '&gt;');
const marked = (old: Written): string => `${wrote(old)}\n${old.text.replace(/^/gm, '> ')}`;

const quoting = {
  plain: (old: Written) => ({ text: marked(old), html: '' }),
  gmail: (old: Written) => ({
    text: marked(old),
    html: `<br><div class="gmail_quote gmail_quote_container"><div dir="ltr" class="gmail_attr">${escaped(wrote(old))}<br></div>
<blockquote class="gmail_quote" style="margin:0px 0px 0px 0.8ex;border-left:1px solid rgb(204,204,204);padding-left:1ex">${old.html}</blockquote></div>`,
  }),
  apple: (old: Written) => ({
    text: marked(old),
    html: `<div><br><blockquote type="cite"><div>${escaped(wrote(old))}</div><br class="Apple-interchange-newline"><div>${old.html}</div></blockquote></div>`,
  }),
  outlook(old: Written) {
    const head = `From: ${old.from.name} <${old.from.address}>\nSent: ${dateOf(old)}\nSubject: ${old.subject}`;
    const bold = escaped(head).replace(/^\w+:/gm, '<b>$&</b>').replaceAll('\n', '<br>');
    return {
      text: `________________________________\n${head}\n\n${old.text}`,
      html: `<div id="appendonsend"></div><hr style="display:inline-block;width:98%" tabindex="-1">
<div id="divRplyFwdMsg" dir="ltr"><font face="Calibri, sans-serif" style="font-size:11pt" color="#000000">${bold}</font><div>&nbsp;</div></div><div>${old.html}</div>`,
    };
  },
};

function write(me: Person, letters: readonly Letter[]): Mail[] {
  let previous: Written | undefined;
  return letters.map((letter) => {
    const { from, to = [me], cc, at, client = 'plain', inline, files, keywords = ['$seen'] } = letter;
    const old = letter.subject === undefined ? previous : undefined;
    const quote = old && quoting[client](old);
    const text = quote ? `${letter.text}\n\n${quote.text}` : letter.text;
    const html = (letter.html ?? htmlOf(letter.text)) + (quote?.html ?? '');
    const subject = letter.subject ?? `Re: ${old!.subject.replace(/^Re: /, '')}`;
    const id = `<${at.getTime().toString(36)}.${from.address}>`;
    previous = { ...letter, subject, text, html, ids: [...(old?.ids ?? []), id] };
    let body = textPart('plain', text);
    if (client !== 'plain' || letter.html) body = multipart('alternative', [body, textPart('html', html)]);
    if (inline) body = multipart('related', [body, ...inline]);
    if (files) body = multipart('mixed', [body, ...files]);
    const lines = [
      `From: ${mailboxes([from])}`,
      `To: ${mailboxes(to)}`,
      ...(cc ? [`Cc: ${mailboxes(cc)}`] : []),
      `Subject: ${encodedWord(subject)}`,
      `Date: ${at.toUTCString().replace('GMT', '+0000')}`,
      `Message-ID: ${id}`,
      ...(old ? [`In-Reply-To: ${old.ids.at(-1)}`, `References: ${old.ids.join(' ')}`] : []),
      ...(letter.headers ?? []),
      'MIME-Version: 1.0',
      body,
    ];
    return {
      raw: lines.join('\n'),
      folder: letter.folder ?? (from === me ? 'sent' : 'inbox'),
      keywords,
      receivedAt: at,
    };
  });
}

const conversations = (me: Person): Letter[] => [
  {
    from: helen,
    cc: [maya],
    at: daysAgo(2, 914),
    subject: 'Eastbrook Library: the reading room',
    client: 'outlook',
    text: 'Dear Ann,\n\nThe trustees met last night and were delighted with the drawings. They have one question: could the reading room open onto the garden, so that we can hold summer events there?\n\nKind regards,\nHelen Marsh\nHead of Libraries, Eastbrook',
  },
  {
    from: me,
    to: [helen],
    cc: [maya, tomas],
    at: daysAgo(2, 1102),
    client: 'gmail',
    text: 'Dear Helen,\n\nWhat good news. Folding doors in the south wall would do it. Tomás, can the frame take an opening of six metres?\n\nAnn',
  },
  {
    from: tomas,
    cc: [helen, maya],
    at: daysAgo(1, 1526),
    client: 'apple',
    text: 'It can, with one deeper beam. That adds about £4,200 and no time.\n\nTomás',
  },
  {
    from: maya,
    to: [me, helen],
    cc: [tomas],
    at: minutesAgo(12),
    client: 'gmail',
    keywords: flagged,
    text: 'Hello all,\n\nI was on site this morning. Here is what readers will see through the new doors, early and late in the day. I think it settles the matter.\n\nThe revised plan is attached. If Helen agrees, we can submit it on Friday.\n\nMaya',
    files: [
      filePart('image/png', 'South view, morning.png', landscape(0x7fb7dc, 0xeaf1dc, 0x27584a, 1)),
      filePart('image/png', 'South view, evening.png', landscape(0x5d5f9e, 0xffc48c, 0x39304f, 5)),
      pdf('Ground floor, revision C.pdf', 'Eastbrook Library, ground floor, revision C'),
    ],
  },
  {
    from: jonas,
    to: [me, maya, priya],
    at: minutesAgo(170),
    subject: 'Lunch on Friday?',
    text: 'The Portuguese place by the canal has opened at last. Shall I book a table for half past twelve?\n\nJonas',
  },
  { from: maya, to: [jonas, me, priya], at: minutesAgo(140), text: 'Yes please. Outside, if it is dry.' },
  {
    from: priya,
    to: [maya, jonas, me],
    at: minutesAgo(38),
    client: 'apple',
    keywords: unread,
    text: 'Count me in. I have read the menu twice already.\n\nSent from my phone',
  },
  {
    from: me,
    to: [sam],
    at: daysAgo(4, 1015),
    subject: 'Oak shelving for the library',
    client: 'gmail',
    text: 'Hello Sam,\n\nCould you quote for 84 metres of oak shelving, oiled, delivered and fitted?\n\nThank you,\nAnn',
  },
  {
    from: sam,
    at: minutesAgo(95),
    client: 'outlook',
    keywords: unread,
    text: 'Hi Ann,\n\nOur quote is attached: £18,640 with fitting. We need eight weeks from your order, and I can bring samples on Tuesday.\n\nBest wishes,\nSam\n\nWhitlock Joinery | 01632 960 114',
    files: [pdf('Quote 2291.pdf', 'Whitlock Joinery, quote 2291: 18,640 GBP')],
  },
  {
    from: claire,
    at: daysAgo(6, 1340),
    subject: 'Would you speak at our spring evening?',
    client: 'apple',
    text: 'Chère Ann,\n\nWe are planning an evening on new uses for old buildings. Would you give twenty minutes on the mill?\n\nAmitiés,\nClaire',
  },
  { from: me, to: [claire], at: daysAgo(5, 905), text: 'With pleasure. May I bring the model?\n\nAnn' },
  {
    from: claire,
    at: daysAgo(3, 1712),
    client: 'apple',
    keywords: flagged,
    text: 'Please do! I only need a title and three lines about you by the end of the month.\n\nClaire',
  },
];

const story = (picture: string, title: string, text: string): string => `<tr><td style="padding:0 32px 28px">
<img src="https://images.plumbline.example/${picture}.jpg" width="536" height="200" alt="${title}" style="display:block;max-width:100%;border-radius:6px;background:#e9e2d4">
<h2 style="margin:16px 0 6px;font:600 21px Georgia,serif">${title}</h2><p style="margin:0 0 10px">${text}</p>
<a href="https://plumbline.example/${picture}" style="color:#a8431f;font-weight:600">Read the story</a></td></tr>`;

const newsletter = `<html><head><style>@media (max-width:620px){.sheet{width:100%!important}}</style></head>
<body style="margin:0;background:#f4efe6"><table role="presentation" width="100%" bgcolor="#f4efe6"><tr><td align="center" style="padding:24px 0">
<table role="presentation" class="sheet" width="600" cellspacing="0" bgcolor="#ffffff" style="font:16px/1.55 Helvetica,Arial,sans-serif;color:#2b2722;border-radius:8px">
<tr><td style="padding:32px 32px 24px"><div style="font-size:12px;letter-spacing:2px;color:#a8431f">NUMBER 112</div>
<h1 style="margin:4px 0 8px;font:700 34px Georgia,serif">The Plumb Line</h1>Five minutes a week on buildings that last.</td></tr>
${story('timber', 'Twelve storeys of timber', 'Ten years after it opened, we asked the residents of a wooden tower what they would change.')}
${story('daylight', 'The case for north light', 'Painters have always known it. Schools and libraries are finding out again.')}
<tr><td align="center" style="padding:20px 32px;border-top:1px solid #e9e2d4;font-size:13px;color:#6f675c">The Plumb Line, 4 Mason's Yard, Eastbrook<br>
<a href="https://plumbline.example/leave/8f2c" style="color:#6f675c">Unsubscribe</a><img src="https://track.plumbline.example/open/8f2c.gif" width="1" height="1" alt=""></td></tr>
</table></td></tr></table></body></html>`;

const line = (item: string, price: string, style = ''): string =>
  `<tr style="${style}"><td style="padding:10px 0;border-top:1px solid #e4e7eb">${item}</td><td align="right" style="border-top:1px solid #e4e7eb">${price}</td></tr>`;

const receipt = `<div style="max-width:460px;margin:auto;padding:24px;font:15px/1.5 Helvetica,Arial,sans-serif;color:#1f2933;background:#fff">
<div style="font-weight:700;color:#1f5fbf">Paper &amp; Scale</div><h1 style="margin:12px 0 4px;font-size:24px">Thank you for your order</h1>
<p style="margin:0 0 20px;color:#616e7c">Order 40318, paid by card ending in 4242</p><table width="100%" cellspacing="0">
${line('Tracing paper, A1, 2 rolls', '£31.80')}${line('Grey board, 2 mm, 20 sheets', '£44.00')}${line('Delivery', '£4.95')}${line('Total', '£80.75', 'font-weight:700')}</table>
<p style="margin-top:24px"><a href="https://paperandscale.example/orders/40318" style="padding:10px 18px;border-radius:6px;background:#1f5fbf;color:#fff;text-decoration:none">Track your parcel</a></p></div>`;

function invitation(me: Person): string {
  const stamp = (date: Date): string => date.toISOString().replace(/[-:]|\.\d+/g, '');
  const lines = [
    'BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//Eastbrook//Calendar//EN\nMETHOD:REQUEST\nBEGIN:VEVENT',
    'UID:design-review-3@eastbrook.example\nSEQUENCE:0\nSUMMARY:Design review with the trustees',
    `DTSTAMP:${stamp(minutesAgo(260))}\nDTSTART:${stamp(daysAgo(-6, 1400))}\nDTEND:${stamp(daysAgo(-6, 1530))}`,
    'LOCATION:Town Hall\\, Room 2\\, Eastbrook',
    `ORGANIZER;CN=${helen.name}:mailto:${helen.address}`,
    ...[me, maya].map(
      ({ name, address }) => `ATTENDEE;CN=${name};PARTSTAT=NEEDS-ACTION;RSVP=TRUE:\n mailto:${address}`,
    ),
    'END:VEVENT\nEND:VCALENDAR\n',
  ];
  return textPart('calendar; method=REQUEST', lines.join('\n'));
}

function attachedMessage(): string {
  const from = person('Eastbrook Planning', 'planning@eastbrook.example');
  const text =
    'Dear Mr Weber,\n\nPermission for application 0417 (Mill Lane) is granted, on condition that the chimney is kept.\n\nPlanning Office';
  const [mail] = write(jonas, [{ from, at: daysAgo(2, 1603), subject: 'Decision on application 0417', text }]);
  return `Content-Type: message/rfc822\nContent-Disposition: attachment; filename="Decision.eml"\n\n${String(mail!.raw)}`;
}

const richMail = (me: Person): Letter[] => [
  {
    from: helen,
    to: [me, maya],
    at: minutesAgo(260),
    subject: 'Invitation: Design review with the trustees',
    keywords: unread,
    text: 'Please bring the model and the samples. There will be coffee.',
    files: [invitation(me)],
  },
  {
    from: person('The Plumb Line', 'letters@plumbline.example'),
    at: daysAgo(1, 700),
    subject: 'Twelve storeys of timber, and the case for north light',
    text: 'Five minutes a week on buildings that last. Read this number at https://plumbline.example/112',
    html: newsletter,
    headers: [
      'List-Id: The Plumb Line <weekly.plumbline.example>',
      'List-Unsubscribe: <https://plumbline.example/leave/8f2c>, <mailto:leave@plumbline.example?subject=8f2c>',
      'List-Unsubscribe-Post: List-Unsubscribe=One-Click',
    ],
  },
  {
    from: priya,
    at: daysAgo(1, 1148),
    subject: 'Our best quarter so far',
    text: 'Ann,\n\nFees are up 18% on last quarter, and only two invoices are late.\n\nPriya',
    html: '<p>Ann,</p><p>Fees are <b>up 18%</b> on last quarter, and only two invoices are late.</p><p><img src="cid:fees@example.org" width="440" alt="Fees by quarter"></p><ul><li>The library is on budget.</li><li>We can afford a second assistant.</li></ul><p>Priya</p>',
    inline: [
      filePart('image/png', 'fees.png', barChart([0.38, 0.46, 0.42, 0.55, 0.62, 0.58, 0.76, 0.9]), 'fees@example.org'),
    ],
    files: [filePart('text/csv', 'Fees by project.csv', 'Project,Fees\r\nLibrary,48200\r\nMill Lane,31900\r\n')],
  },
  {
    from: jonas,
    at: daysAgo(1, 852),
    subject: 'Fwd: Decision on application 0417',
    text: 'We have permission for Mill Lane! The letter is attached.\n\nJonas',
    files: [attachedMessage()],
  },
  {
    from: person('Paper & Scale', 'orders@paperandscale.example'),
    at: daysAgo(2, 1431),
    subject: 'Your receipt for order 40318',
    text: 'Thank you for your order. The total is £80.75.',
    html: receipt,
  },
  {
    from: person('נועה לוי', 'noa@levi-studio.example'),
    at: daysAgo(4, 812),
    subject: 'ביקור במשרד בחודש הבא',
    text: 'שלום אן,\n\nאהיה בלונדון בחודש הבא, ואשמח לבקר במשרד ולראות את הדגם של Eastbrook Library. האם יום שלישי בשעה 10:00 מתאים לך?\n\nתודה,\nנועה',
  },
  {
    from: person('ليلى حداد', 'layla@haddad-tiles.example'),
    at: daysAgo(5, 1120),
    subject: 'عينات البلاط جاهزة',
    text: 'مرحباً آن،\n\nعينات البلاط جاهزة، وسنرسلها يوم الاثنين.\n\nمع أطيب التحيات،\nليلى',
    html: '<div dir="rtl"><p>مرحباً آن،</p><p>عينات البلاط <b>جاهزة</b>، وسنرسلها يوم الاثنين.</p><p>مع أطيب التحيات،<br>ليلى</p></div>',
  },
  {
    from: person('佐藤 健', 'sato@sato-koubou.example'),
    at: daysAgo(7, 630),
    subject: '和紙の照明について',
    text: 'アン様\n\nお問い合わせありがとうございます。閲覧室の照明は、六週間ほどでお届けできます。\n\nどうぞよろしくお願いいたします。\n佐藤',
  },
];

const railway = person('Northern Rail Tickets', 'tickets@rail.example');
const bank = person('Canal Street Bank', 'statements@canalbank.example');

/** Sender, days ago, folder, subject, text, keywords. */
const notes: readonly (readonly [Person, number, string, string, string, (readonly string[])?])[] = [
  [
    erik,
    3,
    'inbox',
    'Sunday at the lake',
    'The ice is thick enough at last. Bring the skates, and I will bring the soup.\n\nErik',
  ],
  [jonas, 8, 'inbox', 'The plotter works again', 'It was the belt. Please do not feed it card, however thin it looks.'],
  [
    maya,
    9,
    'inbox',
    'Three portfolios worth a look',
    'We had 41 applications. My favourites are at https://files.example.org/applicants. The second one draws beautifully.',
  ],
  [priya, 12, 'inbox', 'Holiday dates, please', 'Could you send me your summer dates by Monday? August is filling up.'],
  [
    tomas,
    16,
    'inbox',
    'Soil report: no surprises',
    'Firm clay from 1.2 metres down. Ordinary strip foundations will do.\n\nTomás',
  ],
  [
    helen,
    20,
    'Projects/Library',
    'The brief, final version',
    'We need room for 30,000 books, 60 seats and a corner where children may be loud.',
  ],
  [
    tomas,
    11,
    'Projects/Library',
    'Loads on the gallery',
    'Books are heavier than people. I have allowed 7.5 kN per square metre.',
    unread,
  ],
  [
    maya,
    14,
    'Projects/Library',
    'Notes from the public meeting',
    'About eighty people came. Most questions were about parking and the old beech tree.',
  ],
  [
    jonas,
    10,
    'Projects/Mill Lane',
    'Bats in the roof',
    'The survey found a small colony. We cannot touch the roof before September.',
    unread,
  ],
  [
    sam,
    25,
    'Projects/Mill Lane',
    'The old floorboards',
    'Two thirds of them can be saved. They are pitch pine, and better than anything I can buy.',
    flagged,
  ],
  [
    priya,
    30,
    'Projects',
    'How we name drawings',
    'Project, floor, then the revision as a letter. No more "final final", please.',
  ],
  [
    railway,
    13,
    'Receipts',
    'Your tickets to Eastbrook',
    'Outward 08:12, coach C, seat 41. Return at any time. Total: £46.20.',
  ],
  [
    bank,
    28,
    'Receipts',
    'Your monthly statement is ready',
    'Your statement is ready in online banking. We never ask for your password by email.',
  ],
  [
    claire,
    60,
    'archive',
    'Thank you for the tour',
    'The students have talked of nothing else. Merci encore !\n\nClaire',
  ],
  [
    helen,
    400,
    'archive',
    'You have won the competition',
    'I am very pleased to tell you that the jury chose your design, unanimously.',
    flagged,
  ],
  [jonas, 5, 'trash', 'Whose umbrella is this?', 'Green, with a wooden handle. It has been by the door since spring.'],
  [
    person('Prize Office', 'claims@lucky-draw.example'),
    1,
    'junk',
    'FINAL NOTICE: claim your $2,500,000',
    'Dear winner, send us your bank details today to receive your prize.',
    unread,
  ],
];

const phishing: Letter = {
  from: person('Canal Street Bank', 'security@canalbank-alerts.example'),
  at: daysAgo(2, 311),
  subject: 'Your account has been suspended',
  folder: 'junk',
  keywords: unread,
  text: 'Confirm your details within 24 hours.',
  html: '<p>Confirm your details within 24 hours at <a href="https://login.canalbank-alerts.example/">https://canalbank.example/login</a>.</p>',
};

const ownMail = (me: Person): Letter[] => [
  {
    from: me,
    to: [priya],
    at: daysAgo(3, 1645),
    subject: 'Expenses for the site visits',
    text: 'Two train tickets and one pair of boots. I can explain the boots.\n\nAnn',
  },
  {
    from: me,
    to: [claire],
    at: minutesAgo(55),
    subject: 'A title for my talk',
    folder: 'drafts',
    keywords: ['$seen', '$draft'],
    text: 'Dear Claire,\n\nHow about "Keep the chimney"? As for the three lines,',
  },
];

export function sampleMail(me: Person): Mail[] {
  const short = notes.map(([from, days, folder, subject, text, keywords = ['$seen']], index) => ({
    from,
    at: daysAgo(days, 900 + (index % 8) * 100 + ((index * 17) % 60)),
    folder,
    subject,
    text,
    keywords,
  }));
  return write(me, [...conversations(me), ...richMail(me), ...short, phishing, ...ownMail(me)]);
}

export function sharedMail(address: string): Mail[] {
  return write(person('Front desk', address), [
    {
      from: person('Ruth Adeyemi', 'ruth@example.com'),
      at: minutesAgo(75),
      subject: 'Do you take on small extensions?',
      keywords: unread,
      text: 'Hello,\n\nWe would like a brighter kitchen in our terraced house. Is that too small a job for you?\n\nRuth Adeyemi',
    },
    {
      from: person('Swift Couriers', 'status@swift-couriers.example'),
      at: daysAgo(1, 1004),
      subject: 'Your parcel was left at reception',
      text: 'One tube, signed for by J. Weber at 10:02.',
    },
    {
      from: person('Eastbrook Gazette', 'news@gazette.example'),
      at: daysAgo(4, 1418),
      subject: 'A picture of the new library?',
      text: 'We are running a piece on Saturday. Could you send us a drawing that we may print?',
    },
  ]);
}
