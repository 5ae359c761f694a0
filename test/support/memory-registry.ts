// The rules of the schema registry on entries in memory, with the real parsers.
import assert from 'node:assert/strict'
import { EntrySet } from '../../src/cluster/feed/entry-set.ts'
import {
  type Caller,
  type KeyedParserRequest,
  type Outcome,
  type ParserResponse,
  type RegistryRequest,
  respond,
} from '../../src/schemas/registry/index.ts'
import { answer } from '../../src/server/schema-registry/answers.ts'

export const root: Caller = { user: 'root', allows: () => true }

export class MemoryRegistry {
  readonly catalog: EntrySet = new EntrySet()
  /** How often a node would have interrupted the rules for questions. */
  roundCount = 0
  #version = 0

  decide(request: RegistryRequest, caller: Caller = root): Outcome {
    const askAll = (requests: readonly KeyedParserRequest[]): ParserResponse[] => {
      this.roundCount++
      return requests.map(({ build }) => answer(build()))
    }
    return respond(request, { catalog: this.catalog, caller, askAll })
  }

  call(request: RegistryRequest, caller: Caller = root): { status: number; body: string } {
    const { reply, changes } = this.decide(request, caller)
    for (const { name, expected } of changes)
      if (expected !== undefined) assert.equal(expected, this.catalog.get(name)?.version ?? 0)
    this.#version++
    this.catalog.apply(changes.map(({ name, value }) => ({ name, value, version: this.#version })))
    return { status: reply.status, body: [...reply.body].join('') }
  }
}

/** An Avro record. A field is `name:type`, or `name:type=DEFAULT` with JSON. */
export function record(name: string, ...fields: readonly string[]): string {
  const fieldOf = (text: string): object => {
    const [field, type, value] = text.split(/[:=]/)
    return { name: field, type, ...(value !== undefined && { default: JSON.parse(value) }) }
  }
  return JSON.stringify({ type: 'record', name, fields: fields.map(fieldOf) })
}
