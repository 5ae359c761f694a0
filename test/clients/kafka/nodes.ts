import type { TestContext } from 'node:test'
import { type ProcessCluster, planCluster } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'

/** Three nodes on free ports, which stay dead when they are killed. `brokers` has the address of each for Kafka clients. */
export async function startKafkaNodes(
  t: Pick<TestContext, 'after'>,
): Promise<{ cluster: ProcessCluster; brokers: string[] }> {
  const cluster = await planCluster(t, 3, ['--listen-redis-urls='])
  const brokers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  for (const [i, node] of cluster.nodes.entries())
    node.flags = [...node.flags, `--listen-kafka-urls=${brokers[i]}`]
  await cluster.start()
  return { cluster, brokers }
}
