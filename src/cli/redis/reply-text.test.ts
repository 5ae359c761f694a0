import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Answer } from '../shared/redis-answer.ts'
import { replyJson, replyLines } from './reply-text.ts'

const mapOf = (...pairs: [Answer, Answer][]): Answer => ({ pairs })

test('a reply has one item a line, and cannot control the terminal', () => {
  assert.deepEqual(replyLines(['a\n\x1b', null, 3, ['b', 1.5], []]), [
    'a\\n\\u{1b}',
    '(nil)',
    '3',
    'b\t1.5',
    '(empty)',
  ])
  assert.deepEqual(replyLines(mapOf(['a', '\xc3\xa9'], ['b', [['1-0', ['f', 'v']]]])), [
    'a\té',
    'b',
    '  -',
    '    1-0',
    '    f\tv',
  ])
})

test('JSON loses no byte and no digit', () => {
  const json = (answer: Answer): string => JSON.stringify(replyJson(answer))
  assert.equal(json(mapOf(['__proto__', '\xff'])), '{"__proto__":{"base64":"/w=="}}')
  assert.equal(json(mapOf(['\xff', '\xef\xbb\xbfa'])), '[[{"base64":"/w=="},"\ufeffa"]]')
  assert.equal(
    json([{ digits: '9007199254740993' }, new Error('ERR')]),
    '["9007199254740993",{"error":"ERR"}]',
  )
})
