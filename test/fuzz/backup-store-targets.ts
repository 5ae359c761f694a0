import { createHash } from 'node:crypto'
import { ByteWriter, present } from '../../src/base/util/index.ts'
import { type Frame, frameOf, framesIn, writeFrame } from '../../src/server/backup/increments/frames.ts'
import { encodeChecked } from '../../src/server/backup/store/checked-json.ts'
import { decodeIndex } from '../../src/server/backup/store/store-index.ts'
import { Timeline } from '../../src/server/backup/store/timeline.ts'
import { MemoryStore } from '../support/memory-store.ts'
import type { FuzzTarget } from './target.ts'

const pieceKey = 'timeline/000000000001'

/** The objects of a continuous backup. */
export async function backupStoreTargets(): Promise<FuzzTarget[]> {
  const frames = writeFrames([frameOf('reset', ''), frameOf('append', 'keys', Uint8Array.of(1, 2))])
  const timeline = { first: 1, exact: 1, priorBytes: 0, wholeBytes: 9 }
  const backups = [{ number: 1, folder: 'saves/1', beganMs: 1, endedMs: 2, bytes: 9, timeline }]
  const store = new MemoryStore()
  await new Timeline(store, undefined).write({ number: 1, first: 1, previous: 0 }, [frames])
  return [
    {
      name: 'backup.frames',
      seeds: [frames],
      read: (input) =>
        Array.from(framesIn(input), ({ kind, name, bytes }) => frameOf(kind, name, new Uint8Array(bytes))),
      write: writeFrames,
      refusals: ['frame-malformed', 'format-unsupported'],
    },
    {
      name: 'backup.piece',
      seeds: [present(store.objects.get(pieceKey), 'the piece is written').bytes],
      read: (input) => {
        store.set(pieceKey, input)
        return new Timeline(store, undefined).end(undefined)
      },
      refusals: ['data-damaged'],
    },
    {
      name: 'backup.index',
      seeds: [encodeChecked({ format: 1, cluster: 'a', directories: {}, backups })],
      read: (input) => decodeIndex(input, 'index').backups.map(({ endedMs }) => endedMs),
      refusals: ['data-damaged', 'format-unsupported'],
      seal: (input) => {
        const [json = ''] = Buffer.from(input).toString().split('\n', 1)
        return Buffer.from(`${json}\n${createHash('sha256').update(json).digest('hex')}\n`)
      },
    },
  ]
}

function writeFrames(frames: readonly Frame[]): Uint8Array {
  const writer = new ByteWriter()
  for (const frame of frames) writeFrame(writer, frame)
  return writer.copy()
}
