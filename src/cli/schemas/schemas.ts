import { createNodeTime } from '../../base/platform/index.ts'
import { print, shownLines } from '../../base/terminal/index.ts'
import { type Difference, indentJson, textDifference } from '../../base/text/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { RegistryRequests } from '../../schemas/client/index.ts'
import type { SchemaReference, SchemaVersion } from '../../schemas/values/index.ts'
import { invalid } from '../shared/client-arguments.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'
import { printJson, printLine, printResult, printTable } from '../shared/output.ts'
import { clusterRegistry } from '../shared/registry-flags.ts'

const signs = { same: ' ', added: '+', removed: '-' } as const

/** A subject that exists. */
interface Subject {
  readonly registry: RegistryRequests
  readonly name: string
  readonly versions: readonly number[]
  /** The versions that the arguments name. */
  readonly chosen: readonly number[]
}

export async function runList(args: KeyArguments): Promise<void> {
  args.exactly()
  for (const subject of await openRegistry(args).subjects()) printResult(args, subject, { subject })
}

export async function runDescribe(args: KeyArguments): Promise<void> {
  const subject = await openSubject(args, 0)
  const compatibility = await subject.registry.compatibility(subject.name)
  const versions: Omit<SchemaVersion, 'text'>[] = []
  for (const number of subject.versions) {
    const { text: _, ...facts } = await readVersion(subject, number)
    versions.push(facts)
  }
  if (args.isJson) {
    printJson({ subject: subject.name, compatibility, versions })
    return
  }
  printLine(`compatibility: ${compatibility ?? 'not known'}`)
  printTable(
    ['VERSION', 'ID', 'TYPE', 'REFERENCES'],
    versions.map(({ version, id, type, references }) => [version, id, type, referencesText(references)]),
  )
}

export async function runGet(args: KeyArguments): Promise<void> {
  const subject = await openSubject(args, 1)
  const schema = await readVersion(subject, subject.chosen[0])
  if (args.isJson) printJson({ subject: subject.name, ...schema })
  else print(`${indentJson(schema.text) ?? schema.text.trimEnd()}\n`)
}

export async function runDiff(args: KeyArguments): Promise<void> {
  const subject = await openSubject(args, 2)
  const [from = subject.versions.at(-2), to] = subject.chosen
  if (from === undefined) throw missing(`the subject ${subject.name} has only one version`)
  const { text: textBefore, ...before } = await readVersion(subject, from)
  const { text: textAfter, ...after } = await readVersion(subject, to)
  const { lines, note } = textDifference(textBefore, textAfter)
  if (args.isJson) {
    const entries = lines.map((line) => (typeof line === 'number' ? { kind: 'skipped', count: line } : line))
    printJson({ subject: subject.name, from: before, to: after, lines: entries, note })
    return
  }
  printLine(`--- ${headingOf(before)}`)
  printLine(`+++ ${headingOf(after)}`)
  for (const line of lines) print(`${lineText(line)}\n`)
  if (lines.length === 0) printLine('The text is the same.')
  if (note !== undefined) printLine(note)
}

function openRegistry(args: KeyArguments): RegistryRequests {
  const time = createNodeTime()
  return new RegistryRequests({ call: clusterRegistry(args, time), time, timeoutMs: args.timeoutMs })
}

/** Opens the subject that the first argument names. Up to `chosenMax` versions may follow. */
async function openSubject(args: KeyArguments, chosenMax: number): Promise<Subject> {
  const [name = '', ...numbers] = args.names
  if (name === '') throw invalid('the name of the subject is missing')
  if (numbers.length > chosenMax) throw invalid(`unexpected argument "${numbers[chosenMax]}"`)
  const wrong = numbers.find((text) => !/^[1-9]\d{0,9}$/.test(text))
  if (wrong !== undefined) throw invalid(`a version is a whole number from 1 on, not "${wrong}"`)
  const registry = openRegistry(args)
  const versions = await registry.versions(name)
  if (versions === undefined) throw missing(`there is no subject ${name}`)
  return { registry, name, versions, chosen: numbers.map(Number) }
}

/** Reads a version of the subject, by default the latest. */
async function readVersion(
  { registry, name, versions }: Subject,
  number: number = versions.at(-1) ?? 1,
): Promise<SchemaVersion> {
  const found = await registry.version(name, number)
  if (found === undefined) throw missing(`the subject ${name} has no version ${number}`)
  return found
}

/** Returns the heading of a version in a diff. It has type and references, in which two equal texts can differ. */
function headingOf({ version, type, references }: Omit<SchemaVersion, 'text'>): string {
  const heading = `version ${version}, ${type}`
  return references.length === 0 ? heading : `${heading}, refers to ${referencesText(references)}`
}

function referencesText(references: readonly SchemaReference[]): string | undefined {
  const texts = references.map(({ name, subject, version }) => `${name} (${subject} version ${version})`)
  return texts.join(', ') || undefined
}

function lineText(line: Difference['lines'][number]): string {
  if (typeof line !== 'number') return signs[line.kind] + shownLines(line.text)
  return `@@ ${line} ${line === 1 ? 'line' : 'lines'} without a change`
}

function missing(text: string): QuorateError {
  return new QuorateError('key-not-found', text)
}
