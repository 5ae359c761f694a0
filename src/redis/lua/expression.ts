/** The JavaScript code of a Lua expression. */
export interface Expression {
  readonly code: string
  /**
   * A `call` or `varargs` (`...`) can stand for several values. The code of a `boolean` is true or false in JavaScript as well.
   */
  readonly kind: 'value' | 'constant' | 'boolean' | 'call' | 'varargs'
  /** The description for error messages, such as `local 'x'`. */
  readonly name?: string
  /** For a call: its code as a tail call, after `return`. */
  readonly tailCall?: string
  /** Set if the expression can be assigned to: 'local' for a variable, which needs only `code`, or else an object and a key. */
  readonly target?: { readonly object: string; readonly key: string; readonly site: string } | 'local'
}

/** The left and right precedence of each operator, and its method of `Machine`. */
export const binaryOperators: Readonly<
  Record<string, readonly [left: number, right: number, method: string]>
> = {
  or: [1, 1, ''],
  and: [2, 2, ''],
  '<': [3, 3, 'isLess'],
  '>': [3, 3, 'isMore'],
  '<=': [3, 3, 'isAtMost'],
  '>=': [3, 3, 'isAtLeast'],
  '~=': [3, 3, 'equals'],
  '==': [3, 3, 'equals'],
  '..': [5, 4, 'concatenate'],
  '+': [6, 6, 'add'],
  '-': [6, 6, 'subtract'],
  '*': [7, 7, 'multiply'],
  '/': [7, 7, 'divide'],
  '%': [7, 7, 'modulo'],
  '^': [10, 9, 'power'],
}
export const unaryPriority = 8
/** A call with more values passes them in a list, so that the machine counts their room on the stack. */
const directValuesMax = 16

export function isMultiple({ kind }: Expression): boolean {
  return kind === 'call' || kind === 'varargs'
}

/** Code for one value. */
export function single({ code, kind }: Expression): string {
  if (kind === 'varargs') return `${code}[0]`
  return kind === 'call' ? `$.first(${code})` : code
}

/** Code that is true or false, for a condition. */
export function test(expression: Expression): string {
  return expression.kind === 'boolean' ? expression.code : `$.is(${single(expression)})`
}

/** Code for a list of values. The last expression gives all that it has. */
export function list(values: readonly Expression[]): string {
  const codes = values.map((value, at) =>
    at === values.length - 1 && isMultiple(value) ? `...$.all(${value.code})` : single(value),
  )
  return `[${codes.join(', ')}]`
}

/**
 * Returns the expression for a call. `callee` and `site` are code. `isResumable` says whether the calling function is resumable.
 */
export function call(
  callee: string,
  values: readonly Expression[],
  { site, isResumable }: { readonly site: string; readonly isResumable: boolean },
): Expression {
  const [begun, begunTail] = beginCall(callee, values, site)
  const ended = (code: string, kind: string): string =>
    isResumable ? `($t = ${code}) === $.pending ? yield "${kind}" : $t` : code
  return {
    kind: 'call',
    code: `$.leave(${ended(begun, 'call')})`,
    tailCall: `$.leaveTail(${ended(begunTail, 'tail')})`,
  }
}

function beginCall(
  callee: string,
  values: readonly Expression[],
  site: string,
): readonly [string, tail: string] {
  const last = values.at(-1)
  if (last === undefined || isMultiple(last) || values.length > directValuesMax) {
    const operands = `(${callee}, ${site}, ${list(values)})`
    return [`$.begin${operands}`, `$.beginTail${operands}`]
  }
  const codes = [...values.slice(0, -1).map(single), `$.enter(${site}, ${last.code})`]
  const rest = `(${callee})(${codes.join(', ')})`
  return [`$.callable${rest}`, `$.tailCallable${rest}`]
}
