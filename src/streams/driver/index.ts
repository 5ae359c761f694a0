/**
 * streams/driver: runs a program in a test, with topics in memory and a clock that the test moves.
 *
 * Files in reading order: `driver`, `memory-job`.
 */
export { type TestDriver, type TestDriverOptions, type TestRecord, testDriver } from './driver.ts'
