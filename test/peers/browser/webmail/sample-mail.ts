/** The mail of a small office. */
import type { Mail } from '../support/mail-import.ts';

const note = (to: string, subject: string): Mail => ({
  raw: `From: Maya Okafor <maya@example.org>\nTo: ${to}\nSubject: ${subject}\n\nHello.`,
});

export const sampleMail = ({ address }: { name: string; address: string }): Mail[] => [
  note(address, 'Lunch on Friday?'),
];
export const sharedMail = (address: string): Mail[] => [note(address, 'Parcel at reception')];
