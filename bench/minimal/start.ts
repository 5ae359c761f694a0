import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually, nodeOfCommand, ProcessCluster } from '../../test/processes/harness.ts'
import { freePorts } from '../../test/support/ports.ts'
import { host } from './log.ts'

type Protocol = 'etcd' | 'kafka' | 'redis'

export function minimalCommand(
  role: Protocol | 'follower',
  ...words: readonly (string | number)[]
): string[] {
  return [process.execPath, join(import.meta.dirname, 'main.ts'), role, ...words.map(String)]
}

/** The first node is the leader, and only it serves clients. */
export async function startMinimal(protocol: Protocol, size: number): Promise<ProcessCluster> {
  const root = mkdtempSync(join(tmpdir(), 'bench-minimal-'))
  const ports = await freePorts(size)
  const nodes = ports.map((port, i) => {
    const directory = join(root, `n${i + 1}`)
    const command =
      i === 0
        ? minimalCommand(protocol, port, directory, ...ports.slice(1))
        : minimalCommand('follower', port, directory)
    return nodeOfCommand(`minimal ${protocol} ${i + 1}`, `${host}:${port}`, directory, command)
  })
  const cluster = new ProcessCluster(nodes, root)
  for (const node of nodes.toReversed()) {
    node.start()
    await eventually(`listener of ${node.name}`, async () => node.servingPid(), 60_000).catch(async () => {
      const output = node.lastLogLines(20)
      await cluster.stop()
      throw new Error(`${node.name} did not start:\n${output}`)
    })
  }
  return cluster
}
