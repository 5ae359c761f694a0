import assert from 'node:assert/strict'
import test from 'node:test'
import { MemberQuestions, questionKinds } from './member-questions.ts'

test('each kind of question has its own answer, and others are refused', async () => {
  let ask = (_: Uint8Array): Promise<Uint8Array> => assert.fail('nobody answers')
  const questions = new MemberQuestions({
    setQuestionHandler(handler) {
      ask = handler
    },
  })
  questions.answer(questionKinds.paxos, (question) => question.subarray(2))
  assert.deepEqual(await ask(Uint8Array.of(1, 6, 9)), Uint8Array.of(9))
  await assert.rejects(ask(Uint8Array.of(1, 7)), { code: 'unimplemented' })
  await assert.rejects(ask(Uint8Array.of(2, 6)), { code: 'format-unsupported' })
  await assert.rejects(ask(Uint8Array.of()), { code: 'format-unsupported' })
})
