// Compiles an expression to closures.
//
//   or         = and { "||" and }
//   and        = not { "&&" not }
//   not        = "!" not | comparison
//   comparison = sum { ( "==" | "!=" | "<" | "<=" | ">" | ">=" ) sum }
//   sum        = product { ( "+" | "-" ) product }
//   product    = power { ( "*" | "/" | "%" ) power }
//   power      = operand [ "^" power ]
//   operand    = ( "-" | "+" ) operand | "!" not | number | "inf" | "NULL" | string | "@" name | "$" name
//              | name "(" [ or { "," or } ] ")" | "(" or ")"
import type { Predicate, Refusal, Value } from './contract.ts'
import { builtins } from './functions.ts'
import { Budget, depthMax, expressionBytesMax, type Refused, refusalOf, refused, shown } from './limits.ts'
import { comparisons, type Operator, products, raise, sums } from './operators.ts'
import { isList, isTrue, numberOf, operandOf } from './values.ts'

/** Returns the value of an expression for a row. Throws `Refused`. */
export type Evaluate = (values: readonly (Value | undefined)[], budget: Budget) => Value

/** What the names in an expression stand for. */
export interface Bindings {
  /** Returns the slot of a property, or undefined if there is no such property. */
  readonly slotOf: (name: string) => number | undefined
  /** Returns the slot of the matched terms, or undefined if the rows are not documents. */
  readonly slotOfTerms: () => number | undefined
  readonly parameter: (name: string) => string | undefined
  /** Makes a missing property false as an operand of `||` and `&&`, and a comparison with it false. Otherwise it is an error. */
  readonly isMissingFalse?: true
}

const matchedTermsMax = 100
const spaces = /[ \t-\r]*/y
const tokenForm = new RegExp(
  [
    /(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]+)?/,
    /[@$]?(?:[\w\x80-\xff]|\\.)+/,
    /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/,
    /[=!<>]=|&&|\|\||./,
  ]
    .map(({ source }) => source)
    .join('|'),
  'sy',
)
/** A backslash escapes punctuation and spaces. Before any other byte, it stands for itself. */
const escaped = /\\([ \t-\r!-/:-@[-`{-~])/g

/** Throws `Refused` with the offset of the mistake. */
export function compileExpression(text: string, bindings: Bindings): Evaluate {
  return new Compiler(text, bindings).compile()
}

export function checkExpressionSize(bytes: number): void {
  if (bytes > expressionBytesMax) throw refused('The expressions of a command can have at most 64 KiB')
}

/** Compiles an expression on its own. Any property is valid in it, and it has no parameters. */
export function parsePredicate(text: string): Predicate | Refusal {
  const slots = new Map<string, number>()
  try {
    checkExpressionSize(text.length)
    const evaluate = compileExpression(text, {
      slotOf: (name) => slots.getOrInsert(name, slots.size),
      slotOfTerms: () => undefined,
      parameter: () => undefined,
      isMissingFalse: true,
    })
    const holds: Predicate['holds'] = (values) => {
      try {
        return isTrue(evaluate(values, new Budget()))
      } catch (error) {
        refusalOf(error)
        return false
      }
    }
    return { properties: [...slots.keys()], holds }
  } catch (error) {
    return refusalOf(error)
  }
}

class Compiler {
  readonly #text: string
  readonly #bindings: Bindings
  /** The next token, which is empty at the end. */
  #token = ''
  #offset = 0
  #depth = 0
  /** The closures that read a property, with its slot. `exists` asks for the slot instead of the value. */
  readonly #slots = new Map<Evaluate, number>()

  constructor(text: string, bindings: Bindings) {
    this.#text = text
    this.#bindings = bindings
  }

  compile(): Evaluate {
    this.#advance()
    const evaluate = this.#or()
    if (this.#token !== '') throw this.#syntaxError()
    // A property on its own is copied whole, so a selection keeps its text.
    const slot = this.#slots.get(evaluate)
    return slot === undefined ? evaluate : (values, budget) => values[slot] ?? evaluate(values, budget)
  }

  #or(): Evaluate {
    const first = this.#and()
    if (this.#token !== '||') return first
    const operands = [this.#condition(first)]
    while (this.#take('||')) operands.push(this.#condition(this.#and()))
    return (values, budget) => Number(operands.some((operand) => isTrue(operand(values, budget))))
  }

  #and(): Evaluate {
    const first = this.#comparison()
    if (this.#token !== '&&') return first
    const operands = [this.#condition(first)]
    while (this.#take('&&')) operands.push(this.#condition(this.#comparison()))
    return (values, budget) => Number(operands.every((operand) => isTrue(operand(values, budget))))
  }

  #comparison(): Evaluate {
    const operands: Evaluate[] = []
    const evaluate = this.#chain(comparisons, () => {
      const operand = this.#sum()
      operands.push(operand)
      return operand
    })
    return operands.length === 1 ? evaluate : this.#condition(evaluate, operands)
  }

  /** Applies `isMissingFalse` to an expression with these operands. */
  #condition(evaluate: Evaluate, operands: readonly Evaluate[] = [evaluate]): Evaluate {
    if (this.#bindings.isMissingFalse !== true) return evaluate
    const slots = operands.flatMap((operand) => this.#slots.get(operand) ?? [])
    return (values, budget) =>
      slots.some((slot) => values[slot] === undefined) ? 0 : evaluate(values, budget)
  }

  #sum(): Evaluate {
    return this.#chain(sums, this.#product)
  }

  #product(): Evaluate {
    return this.#chain(products, this.#power)
  }

  /** Compiles operators of one precedence to a loop, so that a long chain needs no deep stack. */
  #chain(operators: ReadonlyMap<string, Operator>, readOperand: (this: Compiler) => Evaluate): Evaluate {
    const first = readOperand.call(this)
    if (!operators.has(this.#token)) return first
    const links: { readonly operator: Operator; readonly operand: Evaluate }[] = []
    for (
      let operator = operators.get(this.#token);
      operator !== undefined;
      operator = operators.get(this.#token)
    ) {
      this.#advance()
      links.push({ operator, operand: readOperand.call(this) })
    }
    return (values, budget) => {
      let value = first(values, budget)
      for (const { operator, operand } of links) value = operator(value, operand(values, budget), budget)
      return value
    }
  }

  #power(): Evaluate {
    const base = this.#operand()
    if (!this.#take('^')) return base
    const exponent = this.#nested(this.#power)
    return (values, budget) => raise(base(values, budget), exponent(values, budget), budget)
  }

  #operand(): Evaluate {
    const token = this.#token
    const offset = this.#offset
    if (this.#take('(')) {
      const inner = this.#nested(this.#or)
      this.#expect(')')
      return inner
    }
    if (this.#take('!')) {
      const operand = this.#nested(this.#comparison)
      return (values, budget) => Number(!isTrue(operand(values, budget)))
    }
    if (this.#take('-') || this.#take('+')) {
      const operand = this.#nested(this.#operand)
      const sign = token === '-' ? -1 : 1
      return (values, budget) => {
        const number = numberOf(operand(values, budget))
        return number === undefined ? null : sign * number
      }
    }
    // Each other token of one byte is punctuation, such as a quote without its partner.
    if (token.length <= 1 ? !/\w/.test(token) : /^[=!<>&|]/.test(token)) throw this.#syntaxError()
    this.#advance()
    if (/^[0-9.]/.test(token)) return constant(Number(token))
    if (token[0] === '"' || token[0] === "'") return constant(unescaped(token.slice(1, -1)))
    if (token[0] === '@') return this.#property(unescaped(token.slice(1)), offset)
    if (token[0] === '$') {
      const value = this.#bindings.parameter(unescaped(token.slice(1)))
      if (value === undefined) throw refusedAt(`No such parameter \`${shown(token.slice(1))}\``, offset)
      return constant(value)
    }
    if (this.#take('(')) return this.#call(token, offset)
    if (token === 'NULL') return constant(null)
    if (token.toLowerCase() === 'inf') return constant(Number.POSITIVE_INFINITY)
    throw refusedAt(`Unknown symbol '${shown(token)}'`, offset)
  }

  #property(name: string, offset: number): Evaluate {
    const slot = this.#bindings.slotOf(name)
    if (slot === undefined) throw refusedAt(`Property \`${shown(name)}\` not loaded nor in pipeline`, offset)
    const evaluate: Evaluate = (values) => {
      const value = values[slot]
      if (value === undefined)
        throw refused(`${shown(name)}: has no value, consider using EXISTS if applicable`)
      return operandOf(value)
    }
    this.#slots.set(evaluate, slot)
    return evaluate
  }

  #call(written: string, offset: number): Evaluate {
    const args: Evaluate[] = []
    if (!this.#take(')')) {
      do args.push(this.#nested(this.#or))
      while (this.#take(','))
      this.#expect(')')
    }
    const name = written.toLowerCase()
    const checkArity = (min: number, max: number): void => {
      if (args.length < min || args.length > max)
        throw refusedAt(`Invalid number of arguments for ${name}`, offset)
    }
    if (name === 'exists') {
      checkArity(1, 1)
      const slot = this.#slots.get(args[0] as Evaluate)
      return slot === undefined ? constant(1) : (values) => Number(values[slot] !== undefined)
    }
    if (name === 'case') {
      checkArity(3, 3)
      const [condition, ifTrue, ifFalse] = args as [Evaluate, Evaluate, Evaluate]
      return (values, budget) => (isTrue(condition(values, budget)) ? ifTrue : ifFalse)(values, budget)
    }
    if (name === 'matched_terms') {
      checkArity(0, 1)
      return matchedTerms(this.#bindings.slotOfTerms(), args[0] ?? constant(matchedTermsMax))
    }
    const builtin = builtins.get(name)
    if (builtin === undefined) throw refusedAt(`Unknown function name '${shown(written)}'`, offset)
    checkArity(...builtin.arity)
    return (values, budget) =>
      builtin.call(
        args.map((arg) => arg(values, budget)),
        budget,
      )
  }

  #nested(read: (this: Compiler) => Evaluate): Evaluate {
    if (++this.#depth > depthMax)
      throw refusedAt(`An expression has more than ${depthMax} levels`, this.#offset)
    const evaluate = read.call(this)
    this.#depth--
    return evaluate
  }

  #take(token: string): boolean {
    if (this.#token !== token) return false
    this.#advance()
    return true
  }

  #expect(token: string): void {
    if (!this.#take(token)) throw this.#syntaxError()
  }

  #advance(): void {
    spaces.lastIndex = this.#offset + this.#token.length
    spaces.test(this.#text)
    this.#offset = spaces.lastIndex
    tokenForm.lastIndex = this.#offset
    this.#token = tokenForm.test(this.#text) ? this.#text.slice(this.#offset, tokenForm.lastIndex) : ''
  }

  #syntaxError(): Refused {
    return refused(`Syntax error at offset ${this.#offset} near '${shown(this.#token)}'`)
  }
}

function constant(value: Value): Evaluate {
  return () => value
}

function matchedTerms(slot: number | undefined, countMax: Evaluate): Evaluate {
  return (values, budget) => {
    const terms = slot === undefined ? undefined : values[slot]
    if (!isList(terms) || terms.length === 0) return null
    const count = numberOf(countMax(values, budget)) ?? 0
    return terms.slice(0, count >= 1 ? Math.min(count, matchedTermsMax) : matchedTermsMax)
  }
}

function unescaped(text: string): string {
  return text.includes('\\') ? text.replace(escaped, '$1') : text
}

function refusedAt(reason: string, offset: number): Refused {
  return refused(`${reason} at offset ${offset}`)
}
