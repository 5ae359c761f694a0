import { createHash } from 'node:crypto'
import { messageOf, systemCodeOf } from '../../base/util/index.ts'
import { parseSchema } from '../../schemas/formats/index.ts'
import type { Answer, Question, Reference } from '../../schemas/registry/index.ts'

export function answer(question: Question): Answer {
  try {
    switch (question.kind) {
      case 'identify': {
        const schema = parseSchema(question.source)
        const text = question.normalizes ? schema.normalized() : schema.canonical
        return { text, guid: guidOf(text, question.references) }
      }
      case 'format':
        return { text: parseSchema(question.source).formatted(question.format) }
      case 'inline':
        return { guid: guidOf(parseSchema(question.source).formatted('resolved'), []) }
      case 'compare':
        return { reasons: parseSchema(question.reader).whyCannotRead(parseSchema(question.writer)) }
    }
  } catch (error) {
    // Each language has its own class `QuorateError`. A RangeError is an overflow of the stack or of a string.
    if (systemCodeOf(error) === 'invalid-argument' || error instanceof RangeError)
      return { problem: messageOf(error) }
    throw error
  }
}

/** The same as in Confluent's registry, because a record may carry it in a header. */
function guidOf(text: string, references: readonly Reference[]): string {
  const hash = createHash('md5').update(text)
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  return hash.digest('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
