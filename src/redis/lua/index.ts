/**
 * lua: Lua 5.1, compiled to JavaScript. Pure.
 *
 * A script is translated once, so it runs about as fast as the code around it. Strings need no conversion: each character is a
 * byte.
 *
 * Terms
 * - machine: the runtime that the generated code calls wherever Lua and JavaScript differ.
 * - step: the unit of work, about a nanosecond. Operators, library functions and the translator count theirs on the meter, which
 *   asks the host several times a millisecond whether the script may continue.
 * - site: the source location of an operator and the names of its operands, for error messages.
 * - resumable: a function that is translated to a generator, so that it can pause, and yield in a coroutine. It computes the same
 *   as a plain one, with the same call depth. Nothing pauses in a metamethod, an iterator or a callback of a library function.
 *
 * Invariants
 * 1. A script reaches only its table of globals. Its source never becomes host code verbatim: names get a numeric suffix, and
 *    everything else is quoted. No source, object or address of the host becomes a Lua value.
 * 2. Infinite loops and infinite recursion end with an error, and no string exceeds the limit.
 * 3. The call depth stays far below JavaScript's stack limit, because an overflow inside the host could leave half of a change.
 * 4. A limit that Redis does not have throws a `LimitError`. Only a stack overflow can be caught, because an endless recursion
 *    can be caught in Redis, and looks like one that is merely too deep. `hasOverflowed` tells the host of it.
 *
 * Left out: binary chunks, weak tables, the libraries for files and processes, and `getfenv`, `setfenv` and `newproxy`, which
 * Redis has removed for security.
 *
 * Files in reading order: `values`, `meter`, `sites`, `call-stack`, `machine` with `frames`, `lexer`, `tokens`, `scopes`,
 * `expression`, `translator`, then the libraries: `arguments`, `base-library` with `coroutine-library`, `string-library` with
 * `patterns` and `format`, `table-library` with `sort`, `math-library`. They share `numbers` and `bounded-strings`.
 *
 * Source: the reference manual of Lua 5.1.
 */

export { type Arguments, makeLibrary } from './arguments.ts'
export { compile, makeBaseLibrary } from './base-library.ts'
export { joinStrings, replaceEach } from './bounded-strings.ts'
export { toInteger } from './format.ts'
export type { Frame } from './frames.ts'
export { Machine } from './machine.ts'
export { makeMathLibrary } from './math-library.ts'
export { aborted, costs, LimitError, type Meter } from './meter.ts'
export { formatGeneral, formatNumber, parseNumber, power } from './numbers.ts'
export { makeStringLibrary } from './string-library.ts'
export { makeTableLibrary } from './table-library.ts'
export {
  LuaError,
  type LuaFunction,
  type Result,
  Table,
  typeName,
  Userdata,
  type Value,
} from './values.ts'
