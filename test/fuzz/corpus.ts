import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bytesFromHex, hexFromBytes } from '../../src/base/util/index.ts'

/** Inputs that found a bug or have their own behaviour. There is a file for each target with an input per line, in hex. */
const corpusDirectory = join(import.meta.dirname, 'testdata')
/** The findings of `npm run suite -- fuzz`; ignored by git. */
export const findingsDirectory: string = join(import.meta.dirname, 'findings')

export function readCorpus(target: string): Uint8Array[] {
  const path = join(corpusDirectory, `${target}.txt`)
  if (!existsSync(path)) return []
  const lines = readFileSync(path, 'utf8').split('\n')
  return lines.filter((line) => line !== '' && !line.startsWith('#')).map((line) => bytesFromHex(line))
}

/** The targets that have a corpus file. */
export function corpusNames(): string[] {
  if (!existsSync(corpusDirectory)) return []
  return readdirSync(corpusDirectory).map((name) => name.replace(/\.txt$/, ''))
}

const keptBytesMax = 300
const keptMax = 12

/** Adds a few short inputs, so that the corpus stays readable. Returns their number. */
export function addToCorpus(target: string, inputs: readonly Uint8Array[]): number {
  const known = readCorpus(target).map(hexFromBytes)
  const short = inputs.filter((input) => input.length <= keptBytesMax).map(hexFromBytes)
  const added = [...new Set(short)].filter((hex) => !known.includes(hex)).slice(0, keptMax - known.length)
  if (added.length === 0) return 0
  mkdirSync(corpusDirectory, { recursive: true })
  writeFileSync(join(corpusDirectory, `${target}.txt`), `${[...known, ...added].join('\n')}\n`)
  return added.length
}

/** Stores a finding and returns its path. */
export function writeFinding(target: string, what: string, input: Uint8Array): string {
  mkdirSync(findingsDirectory, { recursive: true })
  const digest = createHash('sha256').update(input).digest('hex').slice(0, 12)
  const path = join(findingsDirectory, `${target}-${digest}.txt`)
  writeFileSync(path, `# ${what.replaceAll('\n', ' ')}\n${hexFromBytes(input)}\n`)
  return path
}
