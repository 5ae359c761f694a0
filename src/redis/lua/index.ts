/**
 * lua: runs scripts in the language Lua 5.1. Pure.
 *
 * A script is translated to JavaScript once, so it runs about as fast as the code around it, and texts need no conversion: each
 * character is a byte.
 *
 * Terms
 * - machine: what the translated code calls for everything that JavaScript does differently.
 * - step: the unit of work, about a nanosecond. Operators, library functions and the translator count theirs on the meter, which
 *   asks the host several times in a millisecond whether the script may go on.
 * - site: where an operator stands in the source, for the text of errors.
 * - resumable: a function that is translated to a generator. Only scripts that name `coroutine` have them.
 *
 * Invariants
 * 1. A script reaches only what is in the table of global names. It is text of the script that never becomes code of the host:
 *    names get numbers, and everything else is quoted. No source, object or address of the host becomes a value.
 * 2. Endless loops and endless recursion end with an error, and no text is longer than the limit.
 * 3. Calls end long before the stack of JavaScript is full, because an overflow inside of the host could leave half of a change.
 *
 * Left out: compiled chunks, weak tables, everything about files and processes, and `getfenv`, `setfenv` and `newproxy`, which
 * Redis has removed for security.
 *
 * Files in reading order: `values`, `meter`, `sites`, `call-stack`, `machine`, `lexer`, `tokens`, `scopes`, `expression`,
 * `translator`, then the libraries: `args`, `base-library` with `coroutine-library`, `text-library` with `patterns` and
 * `format`, `table-library` with `sort`, `math-library`. They share `numbers` and `bounded-texts`.
 *
 * Source: the reference manual of Lua 5.1.
 */

export { type Arguments, type Library, makeLibrary } from './arguments.ts'
export { compile, makeBaseLibrary } from './base-library.ts'
export { joinStrings, replaceEach } from './bounded-strings.ts'
export { toInteger } from './format.ts'
export { Machine } from './machine.ts'
export { makeMathLibrary, type RandomNumbers } from './math-library.ts'
export { costs, LimitError, type Meter } from './meter.ts'
export { formatGeneral, formatNumber, parseNumber } from './numbers.ts'
export { makeStringLibrary } from './string-library.ts'
export { makeTableLibrary } from './table-library.ts'
export {
  LuaError,
  type LuaFunction,
  none,
  type Result,
  Table,
  typeName,
  Userdata,
  type Value,
} from './values.ts'
