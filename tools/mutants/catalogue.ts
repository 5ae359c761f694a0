// Reads the mutants. Each entry of the *.txt files beside this file replaces one text in one file of `src/`:
//
//   mutant NAME
//   rows ROW, ROW          the known mistakes that the bug stands for: see rows.txt
//   file src/...
//   by simulator|tests|kernel      the check that should notice it first; `kernel` is followed by the options of its sweep
//   expect TEXT            part of the name of the check that should fail; for a test, a part that stands in its source
//   what SENTENCE          the mistake in one sentence
//   ---- search
//   lines that occur in the file exactly once
//   ---- replace
//   the lines that replace them
//   ----
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export type CheckKind = 'simulator' | 'tests' | 'kernel'

export interface Mutant {
  readonly name: string
  readonly rows: readonly string[]
  readonly file: string
  readonly by: CheckKind
  /** Options of `npm run suite -- kernel`; empty for the other checks. */
  readonly sweep: readonly string[]
  readonly expect: string
  readonly what: string
  readonly search: string
  readonly replace: string
}

/** A known mistake. `reason` says why it has no mutant; undefined if it has one. */
export interface Row {
  readonly id: string
  readonly text: string
  readonly reason: string | undefined
}

const folder = import.meta.dirname
const rowsFile = 'rows.txt'
const head = ['mutant', 'rows', 'file', 'by', 'expect', 'what'].map((field) => `${field} (.+)\n`).join('')
const entry = new RegExp(`^${head}---- search\\n([\\s\\S]*?)\\n---- replace\\n?([\\s\\S]*)$`)

/** All mutants, in the order of files and entries. Throws on a malformed entry or a duplicate name. */
export function readMutants(): Mutant[] {
  const names = readdirSync(folder)
    .filter((name) => name.endsWith('.txt') && name !== rowsFile)
    .sort()
  const mutants = names.flatMap((name) => parseMutants(readFileSync(join(folder, name), 'utf8'), name))
  for (const { name } of mutants) {
    if (mutants.filter((other) => other.name === name).length > 1)
      throw new Error(`two mutants named ${name}`)
  }
  return mutants
}

/** The known mistakes. A line of rows.txt is `id | text`, or `id | text | reason` if there is no mutant. */
export function readRows(): Row[] {
  const lines = readFileSync(join(folder, rowsFile), 'utf8').split('\n')
  return lines
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [id = '', text = '', reason] = line.split(' | ')
      return { id, text, reason }
    })
}

/** Returns the text with the bug in it. Throws unless the searched text occurs exactly once. */
export function plant(mutant: Pick<Mutant, 'name' | 'file' | 'search' | 'replace'>, text: string): string {
  const count = text.split(mutant.search).length - 1
  if (count !== 1) throw new Error(`${mutant.name}: found ${count} times in ${mutant.file}, expected once`)
  return text.replace(mutant.search, () => mutant.replace)
}

function parseMutants(text: string, source: string): Mutant[] {
  return text
    .split(/\n----\n/)
    .map((part) => part.replace(/^(#.*\n|\n)*/, ''))
    .filter((part) => part.trim() !== '')
    .map((part) => parseMutant(part, source))
}

function parseMutant(part: string, source: string): Mutant {
  const match = entry.exec(part)
  if (match === null) throw new Error(`${source}: malformed entry:\n${part}`)
  const [, name = '', rows = '', file = '', checks = '', expect = '', what = '', search = '', replace = ''] =
    match
  const [by, ...sweep] = checks.split(' ')
  if (by !== 'simulator' && by !== 'tests' && by !== 'kernel')
    throw new Error(`${name}: unknown check "${checks}"`)
  if ((by === 'kernel') !== sweep.length > 0)
    throw new Error(`${name}: \`by kernel\` needs the options of a sweep, and no other check takes any`)
  return { name, rows: rows.split(', '), file, by, sweep, expect, what, search, replace }
}
