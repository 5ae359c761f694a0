import {
  binaryOperators,
  call,
  type Expression,
  isMultiple,
  list,
  single,
  test,
  unaryPriority,
} from './expression.ts'
import type { Token } from './lexer.ts'
import { aborted, type Meter } from './meter.ts'
import { Scopes } from './scopes.ts'
import { Tokens } from './tokens.ts'

/** The deepest nesting of blocks and expressions, as in Lua. */
const levelMax = 200
/** The most locals in scope in one function, as in Lua. JavaScript also limits the number of parameters. */
const localCountMax = 200
/** The temporaries of a call while its arguments are evaluated, and those of an operator or a table. */
const waitingForCall = 8
const waitingForOperator = 4
/** The most operators or branches in a row. JavaScript nests them, and its own parser has a limit. */
const chainMax = 1_000
const chainTooLong = 'its code has more than 1,000 operators or branches in a row'

/**
 * A pass through a loop or function costs `passSteps`, and a step per `tokensPerStep`. Costlier operators count for themselves.
 */
const passSteps = 3
const tokensPerStep = 4

export interface TranslateOptions {
  /** Names the script in errors. */
  readonly chunk: string
  readonly meter: Meter
  /** Makes its functions resumable, even if the script does not mention `coroutine`. */
  readonly isResumable: boolean
}

/**
 * The body of a JavaScript function that takes a `Machine` as `$` and returns the script's main function.
 *
 * Only names, numbers and quoted strings of the script get into that code. A name gets a numeric suffix, so it is never one of
 * JavaScript's. Errors: `LuaError`, with the wording of Lua's parser.
 */
export function translate(source: string, options: TranslateOptions): string {
  const translator = new Translator(source, options)
  const code = translator.translate()
  return translator.lacksGenerators ? translate(source, { ...options, isResumable: true }) : code
}

class Translator {
  lacksGenerators = false
  readonly #tokens: Tokens
  readonly #chunk: string
  readonly #isResumable: boolean
  readonly #scopes = new Scopes()
  #level = 0

  constructor(source: string, { chunk, meter, isResumable }: TranslateOptions) {
    this.#chunk = chunk
    this.#isResumable = isResumable
    this.#tokens = new Tokens(source, chunk, meter)
  }

  translate(): string {
    const body = this.#block()
    if (this.#tokens.current.type !== 'end') throw this.#tokens.expected('<eof>')
    return `const $g = $.globals, $m = $.meter; return ${this.#wrap([], body, 0)}`
  }

  /** A statement that counts one pass over the tokens since `first`. */
  #spend(first: number): string {
    return `$m.spend(${passSteps + Math.floor((this.#tokens.count - first) / tokensPerStep)}); `
  }

  /** The statements that begin each pass of a loop. */
  #pass(first: number): string {
    this.#scopes.function.canBeLong = true
    return this.#spend(first) + (this.#isResumable ? 'if ($m.isPauseDue) yield "pause"; ' : '')
  }

  /** The site of an operator, as a JavaScript literal. */
  #site(line: number, ...operands: readonly Expression[]): string {
    const names = operands.map(({ name = '' }) => `|${name}`).join('')
    return JSON.stringify(`${this.#chunk}:${line}${names.replace(/\|+$/, '')}`)
  }

  /** Returns the name of a variable in JavaScript. */
  #declare(name: string): string {
    const { localCount, line } = this.#scopes.function
    if (localCount === localCountMax) {
      const where = line === 0 ? 'main function' : `function at line ${line}`
      throw this.#tokens.errorHere(`${where} has more than ${localCountMax} local variables`)
    }
    return this.#scopes.declare(name)
  }

  #nested<T>(run: () => T): T {
    if (++this.#level > levelMax) throw this.#tokens.errorHere('chunk has too many syntax levels')
    const result = run()
    this.#level--
    return result
  }

  // Statements

  /** The statements up to the end of the block, in a scope of their own. */
  #block(): string {
    const mark = this.#scopes.mark()
    const code = this.#nested(() => this.#statements())
    this.#scopes.release(mark)
    return code
  }

  #statements(): string {
    let code = ''
    while (this.#tokens.current.type !== 'end' && !/^(end|else|elseif|until)$/.test(this.#tokens.keyword())) {
      const keyword = this.#tokens.keyword()
      code += `${this.#statement(keyword)};\n`
      this.#tokens.accept(';')
      if (keyword === 'return' || keyword === 'break') break
    }
    return code
  }

  #statement(keyword: string): string {
    const opening = this.#tokens.current
    switch (keyword) {
      case 'if':
        return this.#if()
      case 'while': {
        this.#tokens.advance()
        const first = this.#tokens.count
        const condition = test(this.#expression())
        this.#tokens.expect('do')
        return `while (${condition}) ${this.#loopBody(opening, '', first)}`
      }
      case 'do': {
        this.#tokens.advance()
        const body = this.#block()
        this.#tokens.expect('end', opening)
        return `{${body}}`
      }
      case 'for':
        return this.#for()
      case 'repeat':
        return this.#repeat()
      case 'function':
        return this.#functionStatement()
      case 'local':
        this.#tokens.advance()
        return this.#tokens.accept('function') ? this.#localFunction() : this.#local()
      case 'return':
        return this.#return()
      case 'break':
        this.#tokens.advance()
        if (this.#scopes.function.loopCount === 0) throw this.#tokens.error('no loop to break')
        return 'break'
    }
    return this.#expressionStatement()
  }

  #if(): string {
    const opening = this.#tokens.advance()
    let code = ''
    for (let count = 0; ; count++) {
      if (count > chainMax) throw aborted(chainTooLong)
      const condition = test(this.#expression())
      this.#tokens.expect('then')
      code += `if (${condition}) {${this.#block()}}`
      if (!this.#tokens.accept('elseif')) break
      code += ' else '
    }
    if (this.#tokens.accept('else')) code += ` else {${this.#block()}}`
    this.#tokens.expect('end', opening)
    return code
  }

  #loopBody(opening: Token, declarations: string, first: number = this.#tokens.count): string {
    this.#scopes.function.loopCount++
    const body = this.#block()
    this.#scopes.function.loopCount--
    this.#tokens.expect('end', opening)
    return `{${this.#pass(first)}${declarations}${body}}`
  }

  #repeat(): string {
    const opening = this.#tokens.advance()
    const [mark, first] = [this.#scopes.mark(), this.#tokens.count]
    this.#scopes.function.loopCount++
    const body = this.#nested(() => this.#statements())
    this.#scopes.function.loopCount--
    this.#tokens.expect('until', opening)
    // The condition sees the variables of the body.
    const condition = test(this.#expression())
    this.#scopes.release(mark)
    return `for (;;) {${this.#pass(first)}${body}if (${condition}) break}`
  }

  #for(): string {
    const opening = this.#tokens.advance()
    const names = [this.#tokens.name()]
    if (this.#tokens.is('=')) return this.#forNumbers(opening, names[0] as string)
    while (this.#tokens.accept(',')) names.push(this.#tokens.name())
    if (!this.#tokens.accept('in'))
      throw this.#tokens.error(`${names.length > 1 ? '' : "'=' or "}'in' expected`)
    const values = list(this.#expressions())
    this.#tokens.expect('do')
    const mark = this.#scopes.mark()
    const variables = names.map((name) => this.#declare(name))
    const [next, found] = [this.#scopes.unique(), this.#scopes.unique()]
    const declarations = `let ${variables.map((variable, at) => `${variable} = ${found}[${at}]`).join(', ')}; `
    const body = this.#loopBody(opening, declarations)
    this.#scopes.release(mark)
    const start = `const ${next} = $.iterate(${values}, ${this.#site(opening.line)})`
    return `{${start}; for (let ${found} = ${next}(); ${found}[0] !== undefined; ${found} = ${next}()) ${body}}`
  }

  #forNumbers(opening: Token, name: string): string {
    this.#tokens.advance()
    const site = this.#site(opening.line)
    const first = single(this.#expression())
    this.#tokens.expect(',')
    const last = single(this.#expression())
    const step = this.#tokens.accept(',') ? single(this.#expression()) : '1'
    this.#tokens.expect('do')
    const mark = this.#scopes.mark()
    const variable = this.#declare(name)
    const [at, end, by] = [this.#scopes.unique(), this.#scopes.unique(), this.#scopes.unique()]
    const body = this.#loopBody(opening, `let ${variable} = ${at}; `)
    this.#scopes.release(mark)
    const bounds = [
      `${at} = $.bound(${first}, 'initial value', ${site})`,
      `${end} = $.bound(${last}, 'limit', ${site})`,
      `${by} = ${step === '1' ? '1' : `$.bound(${step}, 'step', ${site})`}`,
    ]
    const condition = step === '1' ? `${at} <= ${end}` : `${by} > 0 ? ${at} <= ${end} : ${at} >= ${end}`
    return `for (let ${bounds.join(', ')}; ${condition}; ${at} += ${by}) ${body}`
  }

  #functionStatement(): string {
    const opening = this.#tokens.advance()
    let target = this.#variable(this.#tokens.name())
    let isMethod = false
    while (!isMethod && (this.#tokens.is('.') || this.#tokens.is(':'))) {
      isMethod = this.#tokens.advance().source === ':'
      target = this.#member(target, this.#tokens.name(), opening.line)
    }
    return this.#assign(target, this.#functionBody(opening, isMethod).code)
  }

  #localFunction(): string {
    const opening = this.#tokens.current
    const variable = this.#declare(this.#tokens.name())
    return `let ${variable}; ${variable} = ${this.#functionBody(opening, false).code}`
  }

  #local(): string {
    const names = [this.#tokens.name()]
    while (this.#tokens.accept(',')) names.push(this.#tokens.name())
    const values = this.#tokens.accept('=') ? this.#expressions() : []
    const [before, codes, after] = this.#adjust(values, names.length)
    // The values cannot see the new variables.
    const variables = names.map((name) => this.#declare(name))
    return `${before}let ${variables.map((variable, at) => `${variable} = ${codes[at]}`).join(', ')}${after}`
  }

  /** Adjusts a list of expressions to exactly `count` values. Returns their code, and the code to run before and after them. */
  #adjust(
    values: readonly Expression[],
    count: number,
  ): readonly [before: string, codes: readonly string[], after: string] {
    const last = values.at(-1)
    const codes = values.slice(0, count).map((value) => single(value))
    if (last !== undefined && isMultiple(last) && values.length < count) {
      const found = this.#scopes.unique()
      const earlier = codes.slice(0, -1).map((code) => [this.#scopes.unique(), code] as const)
      const before = [...earlier, [found, `$.all(${last.code})`]]
      const rest = Array.from({ length: count - earlier.length }, (_, at) => `${found}[${at}]`)
      return [
        `const ${before.map(([name, code]) => `${name} = ${code}`).join(', ')}; `,
        [...earlier.map(([name]) => name as string), ...rest],
        '',
      ]
    }
    const after = values.slice(count).map((value) => `; ${single(value)}`)
    while (codes.length < count) codes.push('undefined')
    return ['', codes, after.join('')]
  }

  #return(): string {
    this.#tokens.advance()
    if (this.#tokens.current.type === 'end' || /^(end|else|elseif|until|;)$/.test(this.#tokens.keyword()))
      return 'return $.none'
    const values = this.#expressions()
    const [only] = values
    if (only === undefined || values.length > 1) return `return ${list(values)}`
    return `return ${only.tailCall ?? only.code}`
  }

  #expressionStatement(): string {
    const first = this.#suffixed()
    if (first.kind === 'call') return first.code
    const targets = [first]
    while (this.#tokens.accept(',')) targets.push(this.#suffixed())
    if (targets.some(({ target }) => target === undefined)) throw this.#tokens.error('syntax error')
    this.#tokens.expect('=')
    const values = this.#expressions()
    if (targets.length === 1 && values.length === 1)
      return this.#assign(first, single(values[0] as Expression))
    const fixed = targets.map((target) => this.#fix(target))
    const [before, codes, after] = this.#adjust(values, targets.length)
    const results = codes.map((code) => [this.#scopes.unique(), code] as const)
    const assigned = results.map(([name], at) => this.#assign(fixed[at]?.[1] as Expression, name)).reverse()
    const constants = results.map(([name, code]) => `${name} = ${code}`).join(', ')
    return `{${fixed.map(([code]) => code).join('')}${before}const ${constants}${after}; ${assigned.join('; ')}}`
  }

  /** Code that evaluates the target's object and key before the values, and the target with their temporaries. */
  #fix(expression: Expression): readonly [string, Expression] {
    const { target } = expression
    if (target === undefined || target === 'local') return ['', expression]
    const [object, key] = [this.#scopes.unique(), this.#scopes.unique()]
    const code = `const ${object} = ${target.object}, ${key} = ${target.key}; `
    return [code, { ...expression, target: { ...target, object, key } }]
  }

  #assign({ code, target }: Expression, value: string): string {
    if (target === undefined || target === 'local') return `${code} = ${value}`
    return `$.setIndex(${target.object}, ${target.key}, ${value}, ${target.site})`
  }

  // Expressions

  #expressions(): readonly Expression[] {
    const all = [this.#expression()]
    while (this.#tokens.accept(',')) all.push(this.#expression())
    return all
  }

  /** Operators that bind more tightly than `limit`, with their operands. */
  #expression(limit = 0): Expression {
    return this.#nested(() => {
      const scope = this.#scopes.function
      let left = this.#unary()
      for (let count = 0; ; count++) {
        const operator = binaryOperators[this.#tokens.keyword()]
        if (operator === undefined || operator[0] <= limit) {
          scope.addWaiting(-count * waitingForOperator)
          return left
        }
        if (count > chainMax) throw aborted(chainTooLong)
        scope.addWaiting(waitingForOperator)
        const { source, line } = this.#tokens.advance()
        left = this.#binary(source, left, this.#expression(operator[1]), line)
      }
    })
  }

  #binary(operator: string, left: Expression, right: Expression, line: number): Expression {
    const [a, b] = [single(left), single(right)]
    if (operator === 'and' || operator === 'or') {
      if (left.kind === 'boolean' && right.kind === 'boolean')
        return { code: `(${a} ${operator === 'and' ? '&&' : '||'} ${b})`, kind: 'boolean' }
      const [then, otherwise] = operator === 'and' ? [b, '$t'] : ['$t', b]
      return { code: `($.is($t = ${a}) ? ${then} : ${otherwise})`, kind: 'value' }
    }
    const site = this.#site(line, left, right)
    if (operator === '==' || operator === '~=') {
      const isSimple = left.kind === 'constant' || right.kind === 'constant'
      const code = isSimple ? `(${a} === ${b})` : `$.equals(${a}, ${b}, ${site})`
      return { code: operator === '==' ? code : `!${code}`, kind: 'boolean' }
    }
    const [priority, , method] = binaryOperators[operator] as (typeof binaryOperators)[string]
    return { code: `$.${method}(${a}, ${b}, ${site})`, kind: priority === 3 ? 'boolean' : 'value' }
  }

  #unary(): Expression {
    const operator = this.#tokens.keyword()
    if (operator !== 'not' && operator !== '-' && operator !== '#') return this.#simple()
    const { line } = this.#tokens.advance()
    const scope = this.#scopes.function
    scope.addWaiting(waitingForOperator)
    const operand = this.#expression(unaryPriority)
    scope.addWaiting(-waitingForOperator)
    if (operator === 'not') return { code: `!${test(operand)}`, kind: 'boolean' }
    const method = operator === '-' ? 'negate' : 'size'
    return { code: `$.${method}(${single(operand)}, ${this.#site(line, operand)})`, kind: 'value' }
  }

  #simple(): Expression {
    const { type, value } = this.#tokens.current
    if (type === 'number' || type === 'string') {
      this.#tokens.advance()
      return { code: JSON.stringify(value) === 'null' ? `${value}` : JSON.stringify(value), kind: 'constant' }
    }
    switch (this.#tokens.keyword()) {
      case 'nil':
        this.#tokens.advance()
        return { code: 'undefined', kind: 'constant' }
      case 'true':
      case 'false':
        return { code: this.#tokens.advance().source, kind: 'boolean' }
      case '...':
        if (!this.#scopes.function.hasVarargs)
          throw this.#tokens.error("cannot use '...' outside a vararg function")
        this.#tokens.advance()
        this.#scopes.function.usesVarargs = true
        return { code: '$va', kind: 'varargs' }
      case '{':
        return this.#table()
      case 'function':
        return this.#functionBody(this.#tokens.advance(), false)
    }
    return this.#suffixed()
  }

  /** A variable or an expression in parentheses, with its fields and calls. */
  #suffixed(): Expression {
    const scope = this.#scopes.function
    let left = this.#primary()
    for (let count = 0; ; count++) {
      if (count > chainMax) throw aborted(chainTooLong)
      scope.addWaiting(waitingForCall)
      const { type, line } = this.#tokens.current
      const symbol = type === 'string' ? 'string' : this.#tokens.keyword()
      if (symbol === '.') {
        this.#tokens.advance()
        left = this.#member(left, this.#tokens.name(), line)
      } else if (symbol === '[') {
        const literal = this.#tokens.peek()
        const key = this.#key()
        const isName = literal.type === 'string' && key === JSON.stringify(literal.value)
        left = this.#field(
          left,
          key,
          isName ? `${literal.value}`.slice(0, 200).replaceAll('|', '/') : '?',
          line,
        )
      } else if (symbol === ':') {
        this.#tokens.advance()
        const name = this.#tokens.name()
        const site = this.#site(line, left)
        const method = `$.index($t = ${single(left)}, ${JSON.stringify(name)}, ${site})`
        left = this.#call({ code: method, kind: 'value', name: `method '${name}'` }, '$t')
      } else if (symbol === '(' || symbol === '{' || symbol === 'string') left = this.#call(left)
      else {
        scope.addWaiting(-(count + 1) * waitingForCall)
        return left
      }
    }
  }

  #primary(): Expression {
    const opening = this.#tokens.current
    if (opening.type === 'name') return this.#variable(this.#tokens.advance().source)
    if (!this.#tokens.accept('(')) throw this.#tokens.error('unexpected symbol')
    const inner = this.#expression()
    this.#tokens.expect(')', opening)
    const kind = isMultiple(inner) ? 'value' : inner.kind
    return { code: single(inner), kind, ...(inner.name === undefined ? {} : { name: inner.name }) }
  }

  #variable(name: string): Expression {
    const found = this.#scopes.find(name)
    if (found !== undefined)
      return { code: found.code, kind: 'value', name: `${found.kind} '${name}'`, target: 'local' }
    this.lacksGenerators ||= !this.#isResumable && name === 'coroutine'
    const field = this.#member({ code: '$g', kind: 'value' }, name, this.#tokens.lastLine)
    return { ...field, name: `global '${name}'` }
  }

  #member(left: Expression, name: string, line: number): Expression {
    return this.#field(left, JSON.stringify(name), name, line)
  }

  /** Returns the expression for a field of `left`. `key` is code, and `name` is for error messages. */
  #field(left: Expression, key: string, name: string, line: number): Expression {
    const [object, site] = [single(left), this.#site(line, left)]
    const code = `$.index(${object}, ${key}, ${site})`
    return { code, kind: 'value', name: `field '${name}'`, target: { object, key, site } }
  }

  /** A key in brackets. */
  #key(): string {
    this.#tokens.expect('[')
    const key = single(this.#expression())
    this.#tokens.expect(']')
    return key
  }

  /** Parses the arguments of a call, and returns its expression. `self` is the code of a method's object. */
  #call(callee: Expression, self?: string): Expression {
    const { type, line } = this.#tokens.current
    const scope = this.#scopes.function
    let values: readonly Expression[] = []
    if (type === 'string' || this.#tokens.is('{')) values = [this.#simple()]
    else {
      const opening = this.#tokens.current
      if (!this.#tokens.is('(')) throw this.#tokens.error('function arguments expected')
      if (line !== this.#tokens.lastLine)
        throw this.#tokens.error('ambiguous syntax (function call x new statement)')
      this.#tokens.advance()
      if (!this.#tokens.is(')')) values = this.#expressions()
      this.#tokens.expect(')', opening)
    }
    scope.addWaiting(values.length)
    scope.addWaiting(-values.length)
    scope.canBeLong = true
    const own: readonly Expression[] = self === undefined ? [] : [{ code: self, kind: 'value' }]
    return call(single(callee), [...own, ...values], {
      site: this.#site(line, callee),
      isResumable: this.#isResumable,
    })
  }

  #table(): Expression {
    const opening = this.#tokens.advance()
    const scope = this.#scopes.function
    scope.addWaiting(waitingForOperator)
    const values: Expression[] = []
    let layout = ''
    while (!this.#tokens.is('}')) {
      const key = this.#fieldKey()
      const value = this.#expression()
      if (key === undefined) values.push(value)
      else values.push({ code: key, kind: 'value' }, { code: single(value), kind: 'value' })
      layout += key === undefined ? 'v' : 'k'
      if (!this.#tokens.accept(',') && !this.#tokens.accept(';')) break
    }
    this.#tokens.expect('}', opening)
    scope.addWaiting(-waitingForOperator)
    const isPlain = !layout.includes('k')
    return {
      code: `$.table(${list(values)}${isPlain ? '' : `, '${layout}', ${this.#site(opening.line)}`})`,
      kind: 'value',
    }
  }

  #fieldKey(): string | undefined {
    let key: string | undefined
    if (this.#tokens.is('[')) key = this.#key()
    else if (this.#tokens.current.type === 'name' && this.#tokens.peek().source === '=')
      key = JSON.stringify(this.#tokens.name())
    if (key !== undefined) this.#tokens.expect('=')
    return key
  }

  #functionBody(opening: Token, isMethod: boolean): Expression {
    this.#scopes.beginFunction(opening.line)
    const parameters = isMethod ? [this.#declare('self')] : []
    this.#tokens.expect('(')
    let hasVarargs = false
    while (!this.#tokens.is(')')) {
      hasVarargs = this.#tokens.accept('...')
      if (hasVarargs) break
      if (this.#tokens.current.type !== 'name') throw this.#tokens.error("<name> or '...' expected")
      parameters.push(this.#declare(this.#tokens.name()))
      if (!this.#tokens.accept(',')) break
      if (this.#tokens.is(')')) throw this.#tokens.error("<name> or '...' expected")
    }
    this.#tokens.expect(')')
    const [scope, first] = [this.#scopes.function, this.#tokens.count]
    scope.hasVarargs = hasVarargs
    const arg = hasVarargs ? this.#declare('arg') : undefined
    const body = this.#block()
    this.#tokens.expect('end', opening)
    // Lua 5.1 still has the table `arg` of Lua 5.0, in functions that do not use `...`.
    const table =
      !scope.usesVarargs && scope.namesArg ? `$.table(['n', $va.length, ...$va], 'k')` : 'undefined'
    const start = arg === undefined ? '' : `let ${arg} = ${table}; `
    const code = this.#wrap(parameters, start + body, first)
    this.#scopes.endFunction()
    return { code, kind: 'value' }
  }

  /** Returns the code of the function of the current scope. `first` is the count of tokens before it. */
  #wrap(parameters: readonly string[], body: string, first: number): string {
    const { hasVarargs, weight, canBeLong } = this.#scopes.function
    const names = (hasVarargs ? [...parameters, '...$va'] : parameters).join(', ')
    const start = weight === 0 ? '' : `$.stack.depth += ${weight}; `
    const block = `{${start}${this.#spend(first)}let $t; ${body}return $.none}`
    return this.#isResumable && canBeLong
      ? `$.resumable(function* (${names}) ${block})`
      : `((${names}) => ${block})`
  }
}
