// Running programs depend on these bytes. A difference needs a new version: see docs/internals/formats/streams.md.
import assert from 'node:assert/strict'
import test from 'node:test'
import { utf8Decode, utf8Encode } from '../../base/util/index.ts'
import { planOf, program } from '../program/index.ts'
import { MemoryJob } from './memory-job.ts'

function jobOf(): MemoryJob {
  const shop = program('shop')
  const grouped = shop.stream<number>('in', { delayMs: 1 }).groupBy()
  grouped.window({ sizeMs: 100 }).count()
  grouped.session({ gapMs: 5 }).aggregate({ initial: () => new Set(), add: (all, n) => all.add(n) })
  grouped.within(9).leftJoin(grouped.latest().changes().groupBy(), () => 0)
  return new MemoryJob(planOf(shop), () => 1, false, 1_000)
}

test('shuffle records and state have the documented format', async () => {
  const job = jobOf()
  for (const timestamp of [16, 18]) job.append({ topic: 'in', key: utf8Encode('k'), value: '7', timestamp })
  await job.settle()
  const shown = job.slots.flatMap(({ stage, store }) => [
    `# ${stage.name}`,
    ...(stage.kind === 'source' ? [] : job.recordsOf(stage.topic)).map(
      ({ value }) => value && utf8Decode(value),
    ),
    ...store.entries.toArray().map(({ key, value }) => `${utf8Decode(key)} = ${value && utf8Decode(value)}`),
  ])
  assert.equal(
    shown.join('\n').replaceAll('\t', '|'),
    String.raw`# from-in
p = [1,[0,17,17,17],[18,1000,false]]
# count-1
1|0|0||
p|18|"k"|2
e00000000000631k = 2
p = [1,[],[0,0,["0\t\t"]]]
# aggregate-1
1|0|17||
0|16|"k"|7
0|18|"k"|7
e00000000000120000000000000000000000000001 = 0|18|"k"|7
e00000000000141k = 0
p = [1,[],[17,2,["17\t\t"]]]
sk = 16|21|!["s",7]
# table-1
1|0|17||
0|16|"k"|7
0|18|"k"|7
p = [1,[17],[17,0,["17\t\t"]]]
rk = 18|7|0
# join-1
1|0|17||
0|16|"k"|7
0|18|"k"|7
1|1|17||
1|18|"k"|7
e00000000000120000000000000000000000000001 = 0|18|"k"|7
e00000000000120100000000000010000000000002 = 1|18|"k"|7
e0000000000019100000000000000k = 0
j00000000000000k = u7
p = [1,[],[17,3,["17\t\t","17\t\t"]]]
q0k = 0|1`,
  )
})

test('a shuffle record of another writer or a newer version is refused', async () => {
  const codes = {
    hello: 'data-damaged',
    '1\t1': 'data-damaged',
    '1\t0\nx': 'data-damaged',
    '2\t0': 'format-unsupported',
  }
  for (const [value, code] of Object.entries(codes)) {
    const job = jobOf()
    job.append({ topic: 'shop.count-1.shuffle', value })
    await assert.rejects(job.settle(), { code, message: /^offset 0 of partition 0 of shop.count-1.shuffle/ })
  }
})
