// Sample data of one kind: how a release writes it, and how any build shows it.
import assert from 'node:assert/strict'
import { type ProcessNode, startProgram } from '../processes/harness.ts'
import type { OtherPorts } from '../processes/released.ts'
import type { Library } from './library.ts'

export interface Server extends OtherPorts {
  readonly node: ProcessNode
}

/** `library` is the package of the build that the server runs. */
export interface Sample {
  write(server: Server, library: Library): Promise<void>
  /** Everything that clients can learn about the data. It changes nothing, and does not depend on the time. */
  read(server: Server, library: Library): Promise<unknown>
  /** Checks state that shows only when clients continue their work. */
  resume(server: Server, library: Library): Promise<void>
}

/** Runs a command of the build that the server runs, and returns its output. */
export async function runCommand({ node, broker }: Server, ...args: string[]): Promise<string> {
  const environment = { QUORATE_BROKERS: broker, QUORATE_ENDPOINTS: `http://${node.endpoint}` }
  const command = startProgram(args, environment, [], node.build)
  const { code } = await command.ended(60_000)
  assert.equal(code, 0, `quorate ${args.join(' ')}: ${command.stderr}`)
  return command.stdout
}
