import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HeldTtls } from './held-ttls.ts'
import { translate } from './replicated-commands.ts'

/** `@n` is the held form of the time n. */
const cases: readonly (readonly [sent: string, written: string])[] = [
  ['INCR a', 'INCR a'],
  ['set a ex NX ex 5', 'SET a ex PXAT @6000'],
  ['SET a v IFEQ px KEEPTTL', 'SET a v KEEPTTL'],
  ['SETEX a 2 v', 'SET a v PXAT @3000'],
  ['MSETEX 2 a 1 px 2 NX PXAT 7', 'SET a 1 PXAT @7; SET px 2 PXAT @7'],
  ['EXPIRE a 1', 'PEXPIREAT a @2000'],
  ['PEXPIREAT a 9 GT', 'PEXPIREAT a @9'],
  ['PEXPIREAT a 9223372036854775807', 'PEXPIREAT a 9223372036854775807'],
  [`PEXPIREAT a ${2 ** 45 + 5}`, `PEXPIREAT a ${2 ** 45 - 1}`],
  ['RESTORE a 0 payload', 'RESTORE a 0 payload REPLACE ABSTTL'],
  ['RESTORE a 50 payload ABSTTL', 'RESTORE a @50 payload REPLACE ABSTTL'],
  ['HSETEX h FNX PXAT 9 FIELDS 2 f 1 g 2', 'HSET h f 1 g 2; HPEXPIREAT h @9 FIELDS 2 f g'],
  ['HGETDEL h FIELDS 2 f g', 'HDEL h f g'],
  ['XADD s KEEPREF MAXLEN = 5 LIMIT 10 1-1 limit 2', 'XADD s MAXLEN 5 1-1 limit 2'],
  ['XTRIM s MINID = 5-0 LIMIT 10', 'XTRIM s MINID 5-0'],
  [
    'XADD s ACKED IDMP p i MAXLEN = 5 LIMIT 10 1-1 f v',
    'XADD s 1-1 f v; XIDMPRECORD s p i 1-1; XTRIM s ACKED MAXLEN 5',
  ],
  ['XADD s IDMP p i * f v', ''],
  ['XADD s IDMPAUTO p 1-1 f v', `XADD s 1-1 f v; XIDMPRECORD s p ${atob('bpVynucn8IFK7f+6VXMAeQ==')} 1-1`],
  ['XTRIM s DELREF MAXLEN = 5 LIMIT 10', 'XTRIM s DELREF MAXLEN 5'],
  ['XCFGSET s IDMP-DURATION 5', 'XCFGSET s IDMP-DURATION 5'],
]

test('a replicated command loses its conditions, and its expiry is held', () => {
  for (const [sent, written] of cases) {
    const commands = translate(sent.split(' '), new HeldTtls(), 1_000)
    assert.equal(
      commands.map((command) => command.join(' ')).join('; '),
      written.replace(/@([0-9]+)/g, (_, time) => `${2 ** 45 + Number(time)}`),
    )
  }
})
