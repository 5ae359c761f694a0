// `quorate doctor` and the metrics of a node with role processes. test/quiet-failures has the other signals.
import assert from 'node:assert/strict'
import test from 'node:test'
import { eventually, planCluster, startProgram } from '../../../test/processes/harness.ts'
import { freePorts, freeStep } from '../../../test/support/ports.ts'
import { pidListeningAt } from '../../../test/support/processes.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { present } from '../../base/util/index.ts'

const deadlineMs = 120_000

test('the doctor tries the port of each broker, and counts the restarts of a process', async (t) => {
  if (isLeftOut(t)) return
  const node = (await planCluster(t, 1, ['--processes=kafka=2,redis=0', '--listen-redis-urls='])).node(0)
  const [listening = 0, closed = 0] = await freePorts(2)
  const step = await freeStep([node.peerPort, listening, closed], 3)
  node.flags = [
    ...node.flags,
    `--listen-kafka-urls=127.0.0.1:${listening}`,
    `--advertise-kafka-urls=127.0.0.1:${closed}`,
    `--process-port-step=${step}`,
  ]
  await node.startReady()
  const untilShown = (finding: RegExp): Promise<unknown> =>
    eventually(
      String(finding),
      async () => {
        const doctor = startProgram(['doctor', `--endpoints=${node.endpoint}`])
        await doctor.ended(deadlineMs)
        assert.match(doctor.stdout, finding)
        return true
      },
      deadlineMs,
    )
  await untilShown(
    new RegExp(`Kafka clients are told 127.0.0.1:${closed + 3 * step}, .*\n.* the process kafka-2 `),
  )
  const before = (await node.http('/metrics')).text
  assert.match(before, /^quorate_process_restarts_total\{process="kafka-1"\} 0$/m)
  assert.match(before, /^quorate_ready\{check="linearizable_read"\} 1$/m)

  process.kill(present(pidListeningAt(`127.0.0.1:${listening}`), 'it listens'), 'SIGKILL')
  await untilShown(/The process kafka-1 was restarted once .* killed by SIGKILL/)
  // The count outlasts the process that reports it.
  process.kill(node.servingPid(), 'SIGKILL')
  await untilShown(/The process main was restarted once/)
  assert.match((await node.http('/metrics')).text, /^quorate_process_restarts_total\{process="kafka-1"\} 1$/m)
  await node.end('SIGTERM')
})
