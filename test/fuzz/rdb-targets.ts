// The files that `quorate import` reads, and the payloads of RESTORE.
import { isDeepStrictEqual } from 'node:util'
import { bytesFromLatin1, latin1FromBytes } from '../../src/base/util/index.ts'
import { itemsOf, sampleFile, sampleServers, withChecksum } from '../support/rdb-samples.ts'
import { Member } from '../support/redis-member.ts'
import type { FuzzTarget } from './target.ts'

const commands = [
  'SET k value',
  'RPUSH k a b',
  'SADD k a b',
  'ZADD k 1 a inf b',
  'HSET k f v g w',
  'XADD k 1-1 a b; XADD k 2-1 c d e f; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >',
  'XADD k 1-1 a b; XADD k IDMP p i * a b; XGROUP CREATE k g 0; XNACK k g FAIL IDS 1 1-1 FORCE',
]

const seal = (input: Uint8Array): Uint8Array =>
  bytesFromLatin1(withChecksum(latin1FromBytes(input).slice(0, -8)))

export function rdbTargets(): FuzzTarget[] {
  return [
    {
      name: 'rdb.file',
      seeds: sampleServers.map(sampleFile),
      read: (input) => itemsOf(input),
      refusals: ['data-damaged', 'format-unsupported'],
      seal,
      judge: (items, input) =>
        isDeepStrictEqual(itemsOf(input, 5), items) ? undefined : 'depends on the chunks',
    },
    {
      name: 'rdb.restore',
      seeds: commands.map(payloadAfter),
      read: restore,
      refusals: [],
      seal,
      judge: ({ problem }: Restored) => problem,
    },
  ]
}

function payloadAfter(lines: string): Uint8Array {
  const member = new Member()
  for (const line of lines.split('; ')) member.reply(...line.split(' '))
  return bytesFromLatin1(member.reply('DUMP', 'k') as string)
}

interface Restored {
  readonly reply: string
  readonly problem: string | undefined
}

function restore(input: Uint8Array): Restored {
  const member = new Member()
  const reply = member.run('RESTORE', 'k', '0', latin1FromBytes(input))
  if (reply !== '+OK')
    return { reply, problem: member.kept.length > 0 ? 'a refusal changes data' : undefined }
  const again = member.run('RESTORE', 'copy', '0', member.reply('DUMP', 'k') as string)
  return {
    reply: member.run('TYPE', 'k').slice(1),
    problem: again === '+OK' ? undefined : `its own payload gets ${again}`,
  }
}
