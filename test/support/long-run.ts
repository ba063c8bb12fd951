/** The option of a test that takes minutes and runs only with `RINGPOST_TEST_LONG=1`, which `.ci/run --long` sets. */
export const onlyInLongRun = { skip: process.env['RINGPOST_TEST_LONG'] !== '1' && 'set RINGPOST_TEST_LONG=1' };
