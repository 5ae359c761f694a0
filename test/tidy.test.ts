// Checks properties of the code base itself. The READMEs in src say which rules hold for a file, so that document and
// code cannot differ. Every check first asserts that it saw something.
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import test from 'node:test'
import { scenes } from '../src/testing/playground/scenes.ts'
import { drawPictures } from '../tools/pictures/picture.ts'
import { type Exception, exceptions, filesBelow, isTest, moduleOf, sourceFiles } from './tidy/layers.ts'
import { namedCodeProblems, namedTestProblems } from './tidy/named-tests.ts'
import { lineOf, maskNonCode, specifiersOf } from './tidy/source.ts'

const lineLengthMax = 130
/** What the checks must at least have seen. Raise them as the code base grows; never lower them to pass. */
const sourceFilesMin = 25
const documentsMin = 2
const patternRowsMin = 60
const patternPagesMin = 30

/** The parts of each page in docs/patterns. */
const patternHeadings = ['In Quorate', 'The test that fails without it']

/** Names of the world: clock, timers, randomness, network, process. Banned in pure and async modules alike. */
const worldGlobals = [
  'Date',
  'Temporal',
  'performance',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'clearTimeout',
  'clearInterval',
  'clearImmediate',
  'queueMicrotask',
  'requestIdleCallback',
  'crypto',
  'console',
  'fetch',
  'Worker',
  'MessageChannel',
  'BroadcastChannel',
  'WebSocket',
  'EventSource',
  'XMLHttpRequest',
  'structuredClone',
  'navigator',
  'localStorage',
  'globalThis',
  'global',
  'require',
  'eval',
  'Buffer',
  'Atomics',
  'SharedArrayBuffer',
  'WeakRef',
  'FinalizationRegistry',
  'Intl',
]

type Rule = { name: string; pattern: RegExp }

const worldRules: Rule[] = [
  // Neither a property (`x.process`) nor a key or a method signature of that name.
  ...worldGlobals.map((name) => ({ name, pattern: new RegExp(`(?<![.\\w$#])${name}\\b(?!\\??:)`, 'g') })),
  // Only members of Node's own object: a simulated process may well be called that.
  {
    name: 'process',
    pattern:
      /(?<![.\w$#])process\.(nextTick|env|argv|exit|hrtime|memoryUsage|std\w+|on|once|kill|pid|cwd|uptime|platform|emit\w*)\b/g,
  },
  { name: 'Math.random', pattern: /\bMath\.random\b/g },
  { name: 'AbortSignal.timeout', pattern: /\bAbortSignal\.timeout\b/g },
  { name: 'import.meta', pattern: /\bimport\.meta\b/g },
  { name: 'locale', pattern: /\.(localeCompare|toLocale\w+)\b/g },
]

const asyncRules: Rule[] = [
  { name: 'async', pattern: /(?<![.\w$#])async\b(?!\??:)/g },
  { name: 'await', pattern: /(?<![.\w$#])await\b/g },
  { name: 'Promise', pattern: /\bnew Promise\b|\bPromise\s*\.\s*\w+/g },
  { name: '.then', pattern: /\.then\s*\(/g },
]

const everywhereRules: Rule[] = [
  {
    name: 'any',
    pattern: /(?:[:<|&,(=]\s*|\bas\s+|\bis\s+|\bkeyof\s+|\bextends\s+|=>\s*)any\b(?!\s*[:(.=])|\bany\s*\[\]/g,
  },
  // A reader, and a measurement of what assertions cost, takes them for questions.
  { name: 'assertion that does something', pattern: /\bassert\([^\n]*\.(?:delete|push|shift|pop|splice)\(/g },
  { name: 'default export', pattern: /\bexport\s+default\b|\bexport\s*\{[^}]*\bas\s+default\b/g },
  { name: 'export *', pattern: /\bexport\s+(type\s+)?\*/g },
  { name: 'enum', pattern: /(?:^|\n)\s*(export\s+)?(declare\s+)?(const\s+)?enum\s+\w/g },
  { name: 'namespace', pattern: /(?:^|\n)\s*(export\s+)?(declare\s+)?namespace\s+\w/g },
  {
    name: 'compiler directive',
    pattern: /@ts-(ignore|nocheck|expect-error)|biome-ignore(?! [\w/]+(?:\([^)]*\))?: \S)/g,
  },
]

/** Written in two halves so that this file does not contain them. */
const bannedWords: Rule[] = [
  { name: 'open end', pattern: new RegExp(`${['TO', 'DO|FIX', 'ME|X', 'XX'].join('')}\\b`, 'g') },
  { name: 'machine path', pattern: new RegExp(['/wo', 'rk/|/home/', '\\w|/Us', 'ers/\\w'].join(''), 'g') },
]
const temporaryPath: Rule = { name: 'machine path', pattern: new RegExp(['/tm', 'p\\b'].join(''), 'g') }

const usedExceptions = new Set<Exception>()

const allTypeScript = ['src', 'test', 'tools', 'bench'].flatMap((folder) => filesBelow(folder, '.ts'))
const documents = [
  ...filesBelow('docs', '.md'),
  ...filesBelow('src', '.md'),
  'test/README.md',
  ...readdirSync('.').filter((name) => name.endsWith('.md')),
].sort()
const texts = new Map(allTypeScript.map((path) => [path, readFileSync(path, 'utf8')]))
const masked = new Map([...texts].map(([path, text]) => [path, maskNonCode(text)]))

test('the checks see the code base', () => {
  assert.ok(sourceFiles.length >= sourceFilesMin, `only ${sourceFiles.length} files in src`)
  assert.ok(documents.length >= documentsMin, `only ${documents.length} documents`)
})

test('pure modules know no world and no waiting; async modules know no world', () => {
  const errors: string[] = []
  let checked = 0
  for (const path of sourceFiles) {
    const kind = moduleOf(path)?.kind
    if (kind === undefined || kind === 'platform') continue
    checked++
    for (const specifier of specifiersOf(textOf(path), path)) {
      // The exception for a scoped package covers its subpaths.
      if (!specifier.startsWith('.') && !excepted(path, /^@[^/]+\/[^/]+/.exec(specifier)?.[0] ?? specifier))
        errors.push(`${path}: ${kind} module imports ${specifier}`)
    }
    const rules = kind === 'pure' ? [...worldRules, ...asyncRules] : worldRules
    errors.push(...violations(path, maskedOf(path), rules))
  }
  assert.ok(checked > 0, 'no pure or async file seen')
  assert.deepEqual(errors, [])
})

test('no any, default export, export *, enum, namespace, silenced check or assertion that does something', () => {
  const errors = allTypeScript.flatMap((path) => {
    const directives = everywhereRules.filter((rule) => rule.name === 'compiler directive')
    // node:test takes a reporter only as a default export.
    const allowed = path === 'tools/mutants/reporter.ts' ? 'default export' : undefined
    const others = everywhereRules.filter(({ name }) => name !== 'compiler directive' && name !== allowed)
    // Directives live in comments, so they are looked for in the text; this file names them.
    const inText = path === 'test/tidy.test.ts' ? [] : violations(path, textOf(path), directives)
    return [...violations(path, maskedOf(path), others), ...inText]
  })
  assert.deepEqual(errors, [])
})

test('commands write only through terminal.ts, which keeps the text of users from controlling a terminal', () => {
  const rules = [{ name: 'direct output', pattern: /\b(?:std(?:out|err)\.write|console\.\w+)\(/g }]
  const commands = sourceFiles.filter(
    (path) => path.startsWith('src/cli/') || path.startsWith('src/server/backup/'),
  )
  assert.deepEqual(
    commands.flatMap((path) => violations(path, maskedOf(path), rules)),
    [],
  )
})

test('only test files use support/slow.ts, by which `run-tests.ts --slow` finds what it must run', () => {
  const importsSlow = (path: string): boolean =>
    /from '[^']*\/support\/slow\.ts'|from '\.\/slow\.ts'/.test(textOf(path))
  assert.deepEqual(
    allTypeScript.filter((path) => importsSlow(path) && !isTest(path)),
    [],
  )
})

test('no open ends and no paths of one machine', () => {
  const errors: string[] = []
  for (const path of allTypeScript) {
    const mayUseTemporary = isTest(path) || path.startsWith('test/') || path.startsWith('bench/')
    const rules = mayUseTemporary ? bannedWords : [...bannedWords, temporaryPath]
    errors.push(...violations(path, textOf(path), rules))
  }
  for (const path of documents) errors.push(...violations(path, readFileSync(path, 'utf8'), bannedWords))
  assert.deepEqual(errors, [])
})

test(`lines have at most ${lineLengthMax} characters`, () => {
  const errors: string[] = []
  for (const path of allTypeScript) {
    textOf(path)
      .split('\n')
      .forEach((line, i) => {
        if (line.length > lineLengthMax) errors.push(`${path}:${i + 1}: ${line.length} characters`)
      })
  }
  assert.deepEqual(errors, [])
})

test('every relative link of the documents leads somewhere', () => {
  const errors: string[] = []
  for (const path of documents) {
    for (const { target, line } of linksOf(path)) {
      const [file = '', anchor] = target.split('#', 2)
      const resolved = file === '' ? path : normalize(join(dirname(path), decodeURI(file)))
      if (!existsSync(resolved)) errors.push(`${path}:${line}: ${target} does not exist`)
      else if (anchor !== undefined && anchor !== '' && resolved.endsWith('.md')) {
        if (!anchorsOf(resolved).has(anchor)) errors.push(`${path}:${line}: no heading for ${target}`)
      }
    }
  }
  assert.deepEqual(errors, [])
})

test('every page of docs/internals/formats is linked', () => {
  const pages = filesBelow('docs/internals/formats', '.md').filter(
    (path) => path !== 'docs/internals/formats/README.md',
  )
  assert.ok(pages.length > 0, 'no page seen')
  const linked = new Set<string>()
  for (const source of ['docs/internals/formats/README.md', 'docs/ARCHITECTURE.md'].filter((path) =>
    existsSync(path),
  )) {
    for (const { target } of linksOf(source))
      linked.add(normalize(join(dirname(source), target.split('#')[0] ?? '')))
  }
  assert.deepEqual(
    pages.filter((page) => !linked.has(page)),
    [],
  )
})

test('every page of docs that the code names exists', () => {
  const named = [...allTypeScript, 'docs/quorate.proto'].flatMap((path) =>
    [...readFileSync(path, 'utf8').matchAll(/(?<![\w/.-])docs\/[\w/.-]*\w(?![\w/.-]*\$)/g)].map(([page]) => ({
      path,
      page,
    })),
  )
  assert.ok(named.length > 0, 'no page seen')
  assert.deepEqual(
    named.filter(({ page }) => !existsSync(page)).map(({ path, page }) => `${path}: ${page}`),
    [],
  )
})

test('every file of the repository that the internals name exists', () => {
  const errors = filesBelow('docs/internals', '.md').flatMap((path) =>
    [...readFileSync(path, 'utf8').matchAll(/`((?:src|test|tools)\/[\w/.-]+)`/g)]
      .filter(([, file = '']) => !existsSync(file))
      .map(([, file]) => `${path}: ${file}`),
  )
  assert.deepEqual(errors, [])
})

test('every test that test/patterns.md names exists, and a claim that is not proven says what is missing', () => {
  const errors: string[] = []
  const rows = readFileSync('test/patterns.md', 'utf8').match(/^\| [A-Z]+-\d .*$/gm) ?? []
  for (const row of rows) {
    const [, id = '', , proof = ''] = row.split('|').map((cell) => cell.trim())
    for (const problem of namedTestProblems(proof)) errors.push(`${id}: ${problem}`)
    if (/partly|unproven/.test(proof) ? !/(partly|unproven): \w/.test(proof) : !/`[^`]+\/[^`]+`/.test(proof))
      errors.push(`${id}: neither a test nor what is missing`)
  }
  assert.ok(rows.length >= patternRowsMin, `only ${rows.length} rows`)
  assert.deepEqual(errors, [])
})

test('every page about a pattern names code and tests that exist', () => {
  const index = readFileSync('docs/patterns/README.md', 'utf8')
  const order = [...index.matchAll(/\]\(([\w-]+)\.md\)/g)].map(([, name]) => name)
  const errors: string[] = []
  const pages = patternPages()
  for (const path of pages) {
    const text = readFileSync(path, 'utf8')
    const name = path.slice('docs/patterns/'.length, -'.md'.length)
    const problems = [...namedTestProblems(text), ...namedCodeProblems(path, text)]
    for (const heading of patternHeadings)
      if (!text.includes(`\n## ${heading}\n`)) problems.push(`no heading "${heading}"`)
    if (!text.includes(`](pictures/${name}.svg)`)) problems.push('no picture of its name')
    const position = order.indexOf(name)
    const next = order[position + 1]
    if (position < 0) problems.push('the index does not list it')
    else if (next !== undefined && !new RegExp(`\\nNext: \\[[^\\]]+\\]\\(${next}\\.md\\)`).test(text))
      problems.push(`${next} is next in the index`)
    for (const [, scene = ''] of text.matchAll(/:2379\/patterns#([\w-]+)/g))
      if (scene !== name || !scenes.some((other) => other.name === scene)) problems.push(`no scene ${scene}`)
    if (!/\[`\w+`\]\(\.\.\/\.\.\/src\//.test(text)) problems.push('no link to the code')
    if (!/`src\/\S+\.(?:test\.ts|txt)`/.test(text)) problems.push('no test')
    errors.push(...problems.map((problem) => `${path}: ${problem}`))
  }
  assert.ok(pages.length >= patternPagesMin, `only ${pages.length} pages`)
  assert.deepEqual(errors, [])
})

test('the pictures of the patterns are as described', () => {
  const folder = 'docs/patterns/pictures'
  const pictures = drawPictures(readFileSync(`${folder}/pictures.txt`, 'utf8'))
  const pages = filesBelow('docs/patterns', '.md')
    .map((path) => readFileSync(path, 'utf8'))
    .join('')
  for (const [name, svg] of pictures) {
    assert.ok(pages.includes(`](pictures/${name}.svg)`), `no page shows ${name}`)
    assert.equal(
      readFileSync(`${folder}/${name}.svg`, 'utf8'),
      svg,
      `${name}.svg is old: npm run tool -- pictures`,
    )
  }
  assert.equal(filesBelow(folder, '.svg').length, pictures.size)
})

test('every exception in the READMEs of src is still needed', () => {
  for (const exception of exceptions) {
    assert.ok(existsSync(exception.file), `exception for ${exception.file}, which does not exist`)
    assert.ok(exception.reason.length > 10, `exception for ${exception.file} gives no reason`)
  }
  const unused = exceptions.filter(
    (exception) => exception.rule !== 'imports' && !usedExceptions.has(exception),
  )
  assert.deepEqual(
    unused.map((exception) => `${exception.file}: ${exception.rule}`),
    [],
  )
})

function violations(path: string, text: string, rules: readonly Rule[]): string[] {
  const found: string[] = []
  for (const rule of rules) {
    for (const match of text.matchAll(rule.pattern)) {
      if (isSignature(text, match.index, match[0])) continue
      if (excepted(path, rule.name)) continue
      found.push(`${path}:${lineOf(text, match.index)}: ${rule.name} (${match[0].trim()})`)
    }
  }
  return found
}

/** Whether the match is the name of a method declared here, such as `  fetch(first: number): Entry[] {`. */
function isSignature(text: string, at: number, name: string): boolean {
  const lineStart = text.lastIndexOf('\n', at) + 1
  const before = text.slice(lineStart, at)
  if (!/^\s+((static|readonly|override|get|set|async)\s+)*$/.test(before)) return false
  const after = text.slice(at + name.length)
  return /^(<[^(]*>)?\([^()]*\)\s*(:|\{)/.test(after)
}

function excepted(path: string, rule: string): boolean {
  const found = exceptions.find((exception) => exception.file === path && exception.rule === rule)
  if (found !== undefined) usedExceptions.add(found)
  return found !== undefined
}

function linksOf(path: string): { target: string; line: number }[] {
  // Code blocks and code spans hold no links; blanked so that positions stay.
  const text = readFileSync(path, 'utf8').replace(/```[\s\S]*?```|`[^`\n]*`/g, (code) =>
    code.replace(/[^\n]/g, ' '),
  )
  return [...text.matchAll(/\]\(([^)\s]+)(?:\s+"[^"]*")?\)/g)]
    .map((match) => ({ target: match[1] ?? '', line: lineOf(text, match.index) }))
    .filter(({ target }) => !/^[a-z][a-z+.-]*:/i.test(target))
}

/** Anchors as code hosts make them from headings: lower case, punctuation dropped, spaces to hyphens. */
function anchorsOf(path: string): Set<string> {
  const headings = readFileSync(path, 'utf8').matchAll(/^#+\s+(.*)$/gm)
  return new Set(
    [...headings].map((match) =>
      (match[1] ?? '')
        .trim()
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\s_-]/gu, '')
        .replace(/\s/g, '-'),
    ),
  )
}

function patternPages(): string[] {
  return filesBelow('docs/patterns', '.md').filter((path) => path !== 'docs/patterns/README.md')
}

function textOf(path: string): string {
  const text = texts.get(path)
  assert.ok(text !== undefined, `${path} was not read`)
  return text
}

function maskedOf(path: string): string {
  const text = masked.get(path)
  assert.ok(text !== undefined, `${path} was not read`)
  return text
}
