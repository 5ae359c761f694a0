import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { program } from '../support/program.ts'

/** Creates the topic `orders` with records of 10 kB each, spread over its partitions. */
export function fillTopic(broker: string, partitions: number, records: number): void {
  const run = (args: readonly string[], input = ''): void => {
    const options = { input, encoding: 'utf8', timeout: 60_000 } as const
    const { status, stderr } = spawnSync(process.execPath, [program, ...args, '--brokers', broker], options)
    assert.equal(status, 0, stderr)
  }
  const lines = Array.from({ length: records }, (_, at) => `order-${at}|${'x'.repeat(10_000)}\n`)
  run(['topic', 'create', 'orders', '--partitions', String(partitions)])
  run(['produce', 'orders', '--key-separator', '|'], lines.join(''))
}
