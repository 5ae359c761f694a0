/**
 * base/terminal: text for people, on standard output and standard error. Keys, values and names come from other clients, so none
 * of their control characters reaches a terminal.
 *
 * Files in reading order: `terminal`, `shown-text`, `progress`.
 */
export { Progress } from './progress.ts'
export { shownJson, shownLines, shownText, shownValue } from './shown-text.ts'
export { print, printBytes, printMessage, replaceMessage, whenPrinted } from './terminal.ts'
