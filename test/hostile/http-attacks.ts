// Careless and hostile clients of the HTTP routes: the JSON gateway, and topics over HTTP.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Attack, AttackKind } from './attack.ts'
import { fillTopic, packedBatch, recordWithHeaders } from './kafka-attacks.ts'

export type HttpAttackName =
  'http unfinished bodies' | 'http costly json' | 'http dense reads' | 'http slow readers'

const pauseMs = 100
const denseTopic = 'hostile-http'
const tinyRecordCount = 200_000

function headOf(path: string, bodyBytes: number): Uint8Array {
  return Buffer.from(`POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${bodyBytes}\r\n\r\n`)
}

/** Resolves with the status, and leaves then. Undefined: the connection or the time has ended before. */
async function post(attack: Attack, path: string, body: string): Promise<number | undefined> {
  const status = Promise.withResolvers<number>()
  const socket = attack.openHttp((bytes) =>
    status.resolve(Number(Buffer.from(bytes).toString('latin1', 9, 12))),
  )
  void socket.write(headOf(path, body.length), Buffer.from(body))
  const result = await Promise.race([status.promise, socket.closed, attack.untilEnd()])
  socket.destroy()
  attack.actions++
  return result ?? undefined
}

function readAt(offset: number): string {
  return JSON.stringify({ topic: denseTopic, partition: 0, offset })
}

function sendUnfinishedBodies(attack: Attack): Promise<void> {
  const part = Buffer.alloc(3_000_000, ' ')
  return attack.repeat(200, async (round) => {
    const socket = attack.openHttp(() => socket.destroy())
    const path = round % 2 === 0 ? '/v3/topics/produce' : '/v3/kv/put'
    await Promise.race([socket.write(headOf(path, part.length + 1), part), attack.untilEnd()])
    attack.actions++
    await Promise.race([socket.closed, attack.untilEnd()])
    await sleep(pauseMs)
  })
}

function sendCostlyJson(attack: Attack): Promise<void> {
  const bodies = ['['.repeat(1_000_000), `{"records":[${'{},'.repeat(1_000_000)}{}]}`]
  return attack.repeat(4, async () => {
    for (const path of ['/v3/topics/produce', '/v3/kv/txn']) {
      for (const body of bodies)
        if ((await post(attack, path, body)) === 200)
          attack.problem(`${path} accepted JSON beyond the limits`)
    }
  })
}

/** Offset 0 has 15 MB of zeros, 1 as much of tiny JSON values, and 2 the most headers. Tiny records follow. */
function fillDenseTopic(attack: Attack): Promise<void> {
  return fillTopic(attack, denseTopic, [
    packedBatch([{ value: new Uint8Array(15_000_000) }]),
    packedBatch([{ value: Buffer.from(`[${'{},'.repeat(5_000_000)}{}]`) }]),
    packedBatch([recordWithHeaders(200_000)]),
    packedBatch(Array(tinyRecordCount).fill({})),
  ])
}

function readDenseRecords(attack: Attack): Promise<void> {
  return attack.repeat(20, async () => {
    for (const offset of [0, 1, 2, 3, tinyRecordCount]) {
      if ((await post(attack, '/v3/topics/read', readAt(offset))) === 404)
        attack.problem('the topic is missing')
    }
  })
}

function readNothing(attack: Attack): Promise<void> {
  const body = Buffer.from(readAt(2))
  return attack.repeat(100, async () => {
    const socket = attack.openHttp()
    await socket.write(headOf('/v3/topics/read', body.length), body)
    attack.actions++
    await Promise.race([socket.closed, attack.untilEnd()])
  })
}

export const httpAttacks: Readonly<Record<HttpAttackName, AttackKind>> = {
  'http unfinished bodies': { unit: 'bodies of 3 MB', run: sendUnfinishedBodies },
  'http costly json': { unit: 'requests', run: sendCostlyJson },
  'http dense reads': { unit: 'reads', prepare: fillDenseTopic, run: readDenseRecords },
  'http slow readers': { unit: 'responses of 5 MB requested', prepare: fillDenseTopic, run: readNothing },
}
