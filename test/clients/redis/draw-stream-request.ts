import type { SeededRandom } from '../../../src/base/util/index.ts'
import { drawWords, type Kinds } from './draw-request.ts'

const kinds: Kinds = {
  key: ['s', 's', 't', 'text'],
  // Close together, so that ids are often there already.
  id: ['1-1', '1-2', '2-0', '3', '4-7', '5-*', '6-*', '7-1', '9-9', '0', '0-0', 'x', '1-x', '-1'],
  next: ['1-*', '2-*', '3-*', '4-*', '5-*', '6-*', '7-*', '8-*'],
  from: ['-', '0', '1-1', '(1-1', '2', '(3-0', '5-1', 'x', '+'],
  to: ['+', '9', '(4-7', '5-0', '3', '(0', 'x', '-'],
  text: ['', 'v', 'x y', '\x00\xff\r\n', '17'],
  count: ['0', '1', '2', '10', '-1', 'x'],
  length: ['0', '1', '3', '8', '-1', 'x'],
  how: ['~', '=', 'LIMIT'],
}

const forms: readonly string[] = [
  'XADD key next f text',
  'XADD key next f text g text',
  'XADD key next f text',
  'XADD key id f text',
  'XADD key id f text g',
  'XADD key NOMKSTREAM id f text',
  'XADD key MAXLEN length next f text',
  'XADD key MAXLEN how length next f text',
  'XADD key MINID id next f text',
  'XADD key MINID ~ id LIMIT count next f text',
  'XADD key MAXLEN length LIMIT count next f text',
  'XADD key MAXLEN length MINID id next f text',
  'XADD key LIMIT count next f text',
  'XLEN key',
  'XRANGE key from to',
  'XRANGE key from to COUNT count',
  'XRANGE key from to zz count',
  'XREVRANGE key to from',
  'XREVRANGE key to from COUNT count',
  'XDEL key id',
  'XDEL key id id id',
  'XTRIM key MAXLEN length',
  'XTRIM key MAXLEN how length',
  'XTRIM key MINID id',
  'XTRIM key zz length',
  'XREAD STREAMS key id',
  'XREAD COUNT count STREAMS key key id id',
  'XREAD STREAMS key $',
  'XREAD STREAMS key >',
  'XREAD STREAMS key key id',
  'XREAD zz count STREAMS key id',
  'XREAD GROUP g c STREAMS key id',
  'XSETID key id',
  'XSETID key id ENTRIESADDED count MAXDELETEDID id',
  'XSETID key id zz count',
  'XINFO STREAM key',
  'XINFO STREAM key',
  'XINFO zz key',
  'XINFO STREAM',
  'COPY key key REPLACE',
  'RENAME key key',
  'DEL key',
  'TYPE key',
  'EXISTS key key',
  'SET text v',
]

export function drawStreamRequest(random: SeededRandom): readonly string[] {
  return drawWords(random, forms, kinds)
}
