/** Slow cases in a file that also has quick ones. `npm run test:SUITE -- --long` runs each test file that imports this module. */
export const isLongRun: boolean = process.env['RINGPOST_TEST_LONG'] === '1';

/** The option of a test that takes minutes. */
export const onlyInLongRun = { skip: !isLongRun && 'set RINGPOST_TEST_LONG=1' };
