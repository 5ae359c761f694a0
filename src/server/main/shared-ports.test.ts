// The ports of a node in the middle of a switch to TLS.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'node:test'
import { connect } from 'node:tls'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { freePorts } from '../../../test/support/ports.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { type Network, silentLogger } from '../../base/io/index.ts'
import { createCertificate, createNodeNetwork } from '../../base/platform/index.ts'
import { utf8Encode } from '../../base/util/index.ts'
import { KafkaClient } from '../../kafka/client/index.ts'
import { configFromFlags, createEnvironment, parseFlags, startServer } from './index.ts'

const host = '127.0.0.1'

async function ping(network: Network, port: number): Promise<string> {
  const connection = await network.connect({ host, port }, 30_000)
  const reply = new Promise<string>((resolve) =>
    connection.setHandlers({
      onData: (bytes) => resolve(Buffer.from(bytes).toString()),
      onDrain() {},
      onClose: resolve,
    }),
  )
  connection.write(utf8Encode('PING\r\n'))
  return await reply.finally(() => connection.destroy())
}

test('a shared port demands a login only if both URLs do, and needs a certificate', () => {
  const listeners = (urls: string, ...flags: string[]) =>
    configFromFlags(parseFlags([`--listen-kafka-urls=${urls}`, ...flags], {})).kafkaAddresses
  const shared = { host: 'a', port: 1, isTlsOptional: true }
  assert.deepEqual(listeners('SASL_SSL://a:1,PLAINTEXT://a:1', '--auto-tls'), [{ ...shared, isSecure: true }])
  assert.deepEqual(listeners('SASL_PLAINTEXT://a:1,SASL_SSL://a:1', '--auto-tls'), [
    { ...shared, isLoginRequired: true },
  ])
  assert.throws(() => listeners('a:1,SSL://a:1'), /needs a certificate/)
  assert.throws(() => listeners('a:1,SSL://a:2', '--auto-tls'), /One port can have both/)
})

for (const isTlsFirst of [false, true]) {
  test(`Kafka, Redis and Sentinel serve both schemes at one port, with TLS ${isTlsFirst ? 'first' : 'second'}`, async (t) => {
    if (isLeftOut(t)) return
    const directory = temporaryDirectory(t)
    const validity = {
      validFrom: new Date(Date.now() - 60_000),
      validUntil: new Date(Date.now() + 3_600_000),
    }
    const { certificate, key } = createCertificate({ name: 'n1', hosts: [host], use: 'member', ...validity })
    for (const [name, text] of Object.entries({
      'tls.crt': certificate,
      'ca.crt': certificate,
      'tls.key': key,
    }))
      writeFileSync(join(directory, name), text)
    const [port, peer, kafka = 0, redis = 0, sentinel = 0] = await freePorts(5)
    const both = (schemes: string[], at: number): string =>
      (isTlsFirst ? schemes.toReversed() : schemes).map((scheme) => `${scheme}://${host}:${at}`).join()
    const flags = [
      `--data-dir=${directory}/data`,
      `--tls-dir=${directory}`,
      `--listen-client-urls=http://${host}:${port}`,
      `--listen-peer-urls=http://${host}:${peer}`,
      `--listen-kafka-urls=${both(['PLAINTEXT', 'SSL'], kafka)}`,
      `--listen-redis-urls=${both(['redis', 'rediss'], redis)}`,
      `--listen-redis-sentinel-urls=${both(['redis', 'rediss'], sentinel)}`,
    ]
    const config = configFromFlags(parseFlags(flags, {}))
    const environment = { ...createEnvironment(config), logger: silentLogger }
    const server = await startServer(config, { failed: (error) => assert.fail(String(error)) }, environment)
    try {
      await server.broker.createTopic({ name: 'orders', partitions: 1, configuration: {} }, 30_000)
      assert.equal(config.advertisedRedis?.isSecure === true, isTlsFirst)
      const secure = createNodeNetwork({
        logger: silentLogger,
        connectTls: (options) => connect({ ...options, ca: certificate }),
      })
      for (const network of [environment.network, secure]) {
        assert.deepEqual(
          [await ping(network, redis), await ping(network, sentinel)],
          ['+PONG\r\n', '+PONG\r\n'],
        )
        const brokers = [{ host, port: kafka }]
        const client = new KafkaClient({
          network,
          brokers,
          time: environment.time,
          clientId: 'test',
          timeoutMs: 30_000,
        })
        await client.topics([]).finally(() => client.close())
      }
      // The node produces for HTTP clients as a client of its own port.
      const body = JSON.stringify({ topic: 'orders', value: 1 })
      const response = await fetch(`http://${host}:${port}/v3/topics/produce`, { method: 'POST', body })
      assert.equal(response.status, 200, await response.text())
    } finally {
      await server.stop()
    }
  })
}
