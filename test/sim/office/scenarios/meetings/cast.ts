/** The people and rooms of the scenario `meetings`. */
export const ann = 'ann@a.example';
export const bob = 'bob@a.example';
export const cy = 'cy@a.example';
/** She is no colleague of the others, so meetings reach her only by mail. */
export const dee = 'dee@b.example';
export const accounts: readonly string[] = [ann, bob, cy, dee];

export const team = 'team@a.example';
export const members: readonly string[] = [bob, cy, dee];
export const rooms: readonly string[] = ['hall@a.example', 'den@a.example'];

export const outsideGuest = 'pat@far.example';
export const outsideOrganiser = 'oli@far.example';

export const isOutside = (address: string): boolean => address.endsWith('@far.example');
