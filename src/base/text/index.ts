/**
 * base/text: reads JSON with the place of each value, and prepares texts for people to read and compare. The web console
 * uses it, so it also runs in a browser.
 *
 * Invariant: indenting changes only the space between the parts of JSON, and two different texts never compare as the same.
 *
 * Files in reading order: `json-scanner`, `json-values`; `json-text`, `diff` (all lines), `difference` (the changes with their
 * context).
 */
export { diffLines } from './diff.ts'
export { type Difference, textDifference } from './difference.ts'
export { isJsonText, JsonError, type JsonKind, JsonScanner, type JsonVisitor } from './json-scanner.ts'
export { compactJson, indentJson } from './json-text.ts'
export { type JsonValue, readJson } from './json-values.ts'
