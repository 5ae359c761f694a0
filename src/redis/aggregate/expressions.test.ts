import assert from 'node:assert/strict'
import test from 'node:test'
import { aggregate, type Doc } from '../../../test/support/aggregations.ts'
import { SeededRandom } from '../../base/util/index.ts'
import type { Reply } from '../codec/index.ts'
import { parsePredicate } from './index.ts'

const doc: Doc = { n: 6, s: 'Hello', d: '2.5', terms: ['one', 'two'] }

/** Returns the value as in a reply, or the error without the position of its step. */
function evaluate(expression: string, row: Doc = doc): Reply | undefined {
  const parameter = (name: string): string | undefined => (name === 'p' ? '4' : undefined)
  const reply = aggregate(['APPLY', expression, 'AS', 'result'], [row], { parameter })
  return typeof reply === 'string'
    ? reply.replace(' (in the step at argument 1)', '')
    : (reply[1] as Reply[]).at(-1)
}

function check(cases: Readonly<Record<string, Reply>>): void {
  for (const [expression, expected] of Object.entries(cases))
    assert.deepEqual(evaluate(expression), expected, expression)
}

test('operators have the usual precedence, and convert strings that spell numbers', () => {
  check({
    '1 + 2 * 3 ^ 2': '19',
    '8-4-2': '2',
    '2 ^ 3 ^ 2': '512',
    '-2 ^ 2': '4',
    '-@n + @d * $p': '4',
    '-7.5 % 2': '-1.5',
    '1 || 0 && 0': '1',
    '!1 == 2': '1',
    "!'' && !NULL && '0'": '1',
    "'1.0' == 1": '1',
    "'10' < '9'": '1',
    '@s != 1': '1',
    'NULL < -inf': '1',
    'inf >= inf': '1',
    '0/0 == 0/0': '0',
  })
})

test('numbers have all digits of an integer, and otherwise 12 significant digits', () => {
  check({
    '1/3': '0.333333333333',
    '2^62': '4611686018427387904',
    '1e19': '1e+19',
    '123456789012.5': '123456789012',
    '.00001234': '1.234e-05',
    '0 * -1': '0',
    '-1/0': '-inf',
    'sqrt(-1)': 'nan',
  })
})

test('a value of the wrong type gives null', () => {
  const expressions = [
    '@s * 2',
    '@s < 1',
    '-@s',
    'abs(@s)',
    'upper(1)',
    'year(@s)',
    'day(-1)',
    "geodistance('x', 1, 2)",
  ]
  for (const expression of expressions) assert.equal(evaluate(expression), null, expression)
})

test('the functions give the results of the reference', () => {
  check({
    'ABS(-2) + ceil(0.1) + floor(1.9) + log2(8) + log(exp(2)) + sqrt(9)': '12',
    "upper('caf\xc3\xa9 \xe2\x82\xac')": 'CAF\xc3\xa9 \xe2\x82\xac',
    'lower(@s)': 'hello',
    "strlen('\xc3\xa9')": '2',
    "startswith(@s, 'He') + 2 * startswith(@s, 'e')": '1',
    "contains('aaa', 'aa') + 10 * contains('aaa', '')": '42',
    'substr(@s, 1, 3)': 'ell',
    'substr(@s, -2, -1)': 'lo',
    "format('%s: 5%% of %s, %s.', @s, 1/4, NULL)": 'Hello: 5% of 0.25, (null).',
    "split(' a, b c,,d ')": ['a', 'b c', 'd'],
    "split('xa;b-c', ';-', 'x')": ['a', 'b', 'c'],
    "'it\\'s \\\\ \\n'": "it's \\ \\n",
    "to_number('1.50')": '1.5',
    'strlen(to_str(1.50))': '3',
    "geodistance('1,2', '3,4')": '314371.93',
    "geodistance(1, 2, '3,4') == geodistance(1, 2, 3, 4)": '1',
    'matched_terms()': ['one', 'two'],
    'matched_terms(1)': ['one'],
    'timefmt(1e9)': '2001-09-09T01:46:40Z',
    "timefmt(1e9, '%c|%r|%-d|%_m|%^a|%q')": 'Sun Sep  9 01:46:40 2001|01:46:40 AM|9| 9|SUN|%q',
    "parsetime('2001-09-09 03:46:40 +02:00', '%F %T %z')": '1000000000',
    "parsetime('2001-13-01', '%F')": null,
    "format('%s %s %s %s', minute(1e9), hour(1e9), day(1e9), month(1e9))":
      '999999960 999997200 999993600 999302400',
    "format('%s %s %s %s %s', year(1e9), monthofyear(1e9), dayofmonth(1e9), dayofweek(1e9), dayofyear(1e9))":
      '2001 8 9 0 251',
  })
})

test('a missing value is an error, unless exists, case, && or || keep it from being read', () => {
  check({
    '@m + 1': 'ERR m: has no value, consider using EXISTS if applicable',
    'case(exists(@m), @m, @n)': '6',
    'exists(@m) && @m > 1': '0',
    'exists(@n) || @m': '1',
  })
})

test('a mistake is refused with its offset', () => {
  check({
    '1 + * 2': "ERR Syntax error at offset 4 near '*'",
    '(1': "ERR Syntax error at offset 2 near ''",
    "1 + 'open": "ERR Syntax error at offset 4 near '''",
    '1 2': "ERR Syntax error at offset 2 near '2'",
    '1 + foo': "ERR Unknown symbol 'foo' at offset 4",
    ' constructor(1)': "ERR Unknown function name 'constructor' at offset 1",
    'abs(1, 2)': 'ERR Invalid number of arguments for abs at offset 0',
    '1 + @other': 'ERR Property `other` not loaded nor in pipeline at offset 4',
    '2 * $q': 'ERR No such parameter `q` at offset 4',
    "format('%d', 1)": 'ERR Unknown format specifier passed',
    "format('%s')": 'ERR Not enough arguments for format',
  })
})

test('depth, size and work have limits, and a long chain is not deep', () => {
  assert.equal(evaluate(`${'('.repeat(128)}1${')'.repeat(128)}`), '1')
  for (const opening of ['(', '-', '!', '2^', 'abs('])
    assert.match(String(evaluate(`${opening.repeat(5_000)}1`)), /more than 128 levels at offset/)
  assert.equal(evaluate(`${'0 || '.repeat(9_000)}${'1+'.repeat(9_000)}1 == 9001`), '1')
  assert.match(String(evaluate(`'${'x'.repeat(64 * 1024)}'`)), /at most 64 KiB/)
  const large = { s: 'x'.repeat(1024 * 1024) }
  assert.equal(evaluate("strlen(format('%s%s%s%s', @s, @s, @s, @s))", large), `${4 * 1024 * 1024}`)
  assert.match(String(evaluate("format('%s%s%s%s!', @s, @s, @s, @s)", large)), /at most 4 MiB/)
  assert.match(String(evaluate(`${'upper('.repeat(9)}@s${')'.repeat(9)}`, large)), /at most 6 MB/)
})

test('times agree with Date, and parsetime reverses timefmt', () => {
  const random = new SeededRandom(1)
  for (let round = 0; round < 300; round++) {
    // Half of the times are near a new year, where the weeks are irregular.
    const nearNewYear = Date.UTC(random.between(1001, 9999), 0, random.between(-6, 7)) / 1000
    const t = round % 2 === 0 ? nearNewYear : random.between(-3e10, 2e11)
    const instant = new Date(t * 1000)
    const iso = instant.toISOString().replace('.000', '')
    const thursday = new Date(t * 1000 + (3 - ((instant.getUTCDay() + 6) % 7)) * 864e5)
    const week = Math.floor((thursday.getTime() - Date.UTC(thursday.getUTCFullYear(), 0)) / (7 * 864e5)) + 1
    const expected = `${iso} ${instant.getUTCDay()} ${thursday.getUTCFullYear()} ${week}`
    assert.equal(evaluate("timefmt(@t, '%FT%TZ %w %G %-V')", { t }), expected, `seed 1, ${t}`)
    const format = random.pick(['%c', '%d %B %C%y %r', '%Y %j %T', '%Y %U %a %T', '%Y %W %u %T'])
    assert.equal(
      evaluate(`parsetime(timefmt(@t, '${format}'), '${format}')`, { t }),
      `${t}`,
      `seed 1, ${format}`,
    )
  }
})

test('a predicate names its properties, and does not hold if a value is missing', () => {
  const predicate = parsePredicate("startswith(@__key, 'a:') && @age > 17 && @age < 65")
  assert.ok(!('error' in predicate))
  assert.deepEqual(predicate.properties, ['__key', 'age'])
  const rows = [
    ['a:1', '18'],
    ['a:1', '9'],
    ['b:1', '18'],
    ['a:1', undefined],
  ]
  assert.deepEqual(rows.map(predicate.holds), [true, false, false, false])
  assert.deepEqual(parsePredicate('@a =='), { error: "ERR Syntax error at offset 5 near ''" })
})

test('in a predicate, a missing property makes only its own comparison or condition false', () => {
  const holds = (text: string): boolean => {
    const predicate = parsePredicate(text)
    assert.ok(!('error' in predicate))
    return predicate.holds(predicate.properties.map((name) => (name === 'one' ? 1 : undefined)))
  }
  for (const text of [
    '@none==1 || @one==1',
    '(@none>0 && @one>0) || @one',
    '@none || @one',
    '!(@none==1)',
    '!(@none && @one)',
  ])
    assert.equal(holds(text), true, text)
  for (const text of ['@none!=1', '@none==@other', '@one && @none<1', '@none', '!@none'])
    assert.equal(holds(text), false, text)
})
