/** The constants of `row-codec.ts`. Stored rows depend on every byte here, so different tables need a new codec ID. */

/** Short MessagePack strings, one after another. */
const packed = (texts: string): string =>
  texts
    .split(' ')
    .map((text) => String.fromCharCode(0xa0 + text.length) + text)
    .join('');

/** Field names and phrases of the rows that each message adds: its mailbox row, its events and its body head. */
const phrases: readonly string[] = [
  `\x01\x86${packed('number size codec plain keyId')}\xc0${packed('location here sums')}\x91\xce`,
  `\x01\x84${packed('atMs')}\xcbBz${packed('actor spool actor delivery-domain actor mailbox key')}\xba01`,
  `${packed('events')}\x92\x82${packed('kind accepted detail')}\x85${packed('from sizeBytes')}\xcd`,
  `${packed('recipients')}\x01${packed('submitter')}\xc0${packed('messageId')}\xd9`,
  `\x82${packed('kind delivered detail')}\x84${packed('address mailboxId')}\xba01${packed('folder INBOX uid')}\xcd`,
  `\x82${packed('kind checked detail')}\x87${packed('verdict accept enforced')}\xc3${packed('by')}\xc0`,
  packed('score client helo reasons kind appended detail queued traceId added flags \\Seen \\Answered Junk Sent'),
  `\x01\x8c${packed('emailId')}\xba01${packed('threadId')}\xbbT01${packed('mailId')}\xba01`,
  `${packed('flags')}\x90${packed('internalDateMs')}\xcbBz${packed('prefix')}\xc4`,
  'Return-Path: <>\r\nReceived: from mail. ([IPv6:])\r\n\t(using TLSv1.3 with cipher TLS_AES_256_GCM_SHA384)\r\n\tby ',
  ' with ESMTPS id 01 with ESMTP id 01\r\n\tfor <>;\r\n\tMon, Tue, Wed, Thu, Fri, Sat, Sun, ',
  ' Jan 20 Feb 20 Mar 20 Apr 20 May 20 Jun 20 Jul 20 Aug 20 Sep 20 Oct 20 Nov 20 Dec 20',
  'Authentication-Results: ;\r\n\tspf=pass smtp.mailfrom=;\r\n\tdkim=pass header.d= header.s= header.b=',
  ';\r\n\tdmarc=pass header.from=;\r\n\tarc=none;\r\n\tiprev=pass policy.iprev=\r\nX-Spam-Status: No, score=',
  'spf pass; dkim pass; dmarc pass; bayes ',
  ` +0000\r\n${packed('body')}\x82${packed('hash')}\xd9+${packed('sizeBytes')}\xcd`,
  `${packed('header')}\x84${packed('subject')}\xd9Re: ${packed('from referenceKeys')}\x90${packed('address reversePath')}`,
  `${packed('structure')}\xda\x01${packed('modSeq')}\xcd`,
  ' +0100" "Re:  -0400" " -0500" " -0700" " +0200" " +0000" "=?UTF-8?Q?=?utf-8?B?@mail.gmail.com>noreply',
  '" ((NIL NIL "" NIL ".com")) ((NIL NIL ".org")) ((".net")) NIL NIL NIL "<',
  '>")("text" "plain" ("charset" "us-ascii") NIL NIL "7bit" ',
  '>")(("text" "plain" ("charset" "utf-8" "format" "flowed") NIL NIL "quoted-printable" ',
  ' NIL NIL NIL NIL)("text" "html" ("charset" "iso-8859-1") NIL NIL "8bit" "UTF-8" "ISO-8859-1" "Windows-1252"',
  ' NIL NIL NIL NIL) "alternative" ("boundary" "----=_NextPart_000_") NIL NIL NIL)0  "mixed" "related" ',
  '("application" "pdf" ("name" "") NIL NIL "base64"  NIL ("attachment" ("filename" "("inline" NIL) NIL NIL)("image" "',
];

export const dictionary: Uint8Array = Buffer.from(phrases.join(''), 'latin1');

/**
 * The length in bits of each symbol's code, as one hexadecimal digit: 256 literals, the end, and the match lengths from 4 to 66.
 * They follow the symbol frequencies in the rows of the SpamAssassin corpus.
 */
const lengthDigits: readonly string[] = [
  '879bbbbbbb9aaabbabbbbbbbbbbbbbcb5a7babba89b8b76a55566666667b9b8b',
  '7888889998998899999899999999bac9b56665767677666667656777767bcccc',
  'bbbbbcccccccccbcba99cccbc99acccbacbbbbbbbbbbabbbb8babbbbbb9bbbb9',
  'bbbbcbcccbcba8bcbbcbcbccc9bbccccbccbccbcccccccccbccccccccccccccc',
  '7668678878799979ab8a988abbbba9b9c9ccc9ccccbcccccccccccbccccccccb',
];

export const codeLengths: Uint8Array = Uint8Array.from(lengthDigits.join(''), (digit) => Number.parseInt(digit, 16));
