// Writes the terms and columns of one document into the open segment. No view sees them until the document is in its table.
import type { Steps } from '../../base/util/index.ts'
import { Column } from './column.ts'
import { type Extract, type FieldValues, tooManyValues } from './extraction.ts'
import { type Language, stemmedBytesMin } from './languages.ts'
import { beyondLimit, limits, lookupUnits, Work } from './limits.ts'
import type { OpenTerm, OpenTerms } from './open-terms.ts'
import { phoneticBytesMin, phoneticCodeOf } from './phonetics.ts'
import { type Field, sortsFolded } from './schema.ts'
import type { Segment } from './segment.ts'
import { emptyTextTerm, missingTerm, phoneticTerm, stemTerm, tagTerm } from './terms.ts'
import { foldCase, isSpace, WordReader } from './words.ts'

export interface OpenSegment extends Segment {
  readonly terms: OpenTerms
}

/** The unused positions between the values of a multi-valued text, as in Redis. They keep a phrase within one value. */
const valueGap = 99
/** A column has an empty text in place of a longer one, which a sort then reads from the document. */
const columnTextBytesMax = 1_024
const stemUnits = 1_000

export class Insertion {
  /** See `DocumentFacts`. */
  length = 0
  frequencyMax = 1
  readonly #segment: OpenSegment
  readonly #doc: number
  readonly #stopWords: ReadonlySet<string>
  readonly #work = new Work()
  #position = 0
  /** Whether the current word has taken a position. The parts of a joined word share its position. */
  #hasPosition = false
  #valueCount = 0
  #termCount = 0

  constructor(segment: OpenSegment, stopWords: ReadonlySet<string>) {
    this.#segment = segment
    this.#doc = segment.documents.count
    this.#stopWords = stopWords
  }

  /** Throws `Refused` if the document passes a limit. */
  *write({ fields, language }: Extract): Steps<void> {
    for (const values of fields) {
      const { field, texts, numbers } = values
      if (values.isMissing && field.flags.has('INDEXMISSING')) this.#addPlain(missingTerm(field), 0)
      for (const number of numbers) {
        this.#countValue()
        this.#columnOf(field, false).add(this.#doc, number)
        if (this.#work.spend(8)) yield
      }
      if (texts[0] === undefined) continue
      if (field.flags.has('SORTABLE')) this.#addSortText(field, texts[0])
      if (field.flags.has('NOINDEX')) continue
      yield* field.type === 'TAG' ? this.#addTags(values) : this.#addTexts(values, language)
    }
  }

  #columnOf({ number }: Field, hasTexts: boolean): Column {
    const { columns } = this.#segment
    columns[number] ??= new Column(hasTexts)
    return columns[number]
  }

  #addSortText(field: Field, text: string): void {
    const kept = text.length > columnTextBytesMax ? '' : text
    this.#columnOf(field, true).add(this.#doc, sortsFolded(field) ? foldCase(kept) : kept)
  }

  *#addTags({ field, texts }: FieldValues): Steps<void> {
    const { separator, flags } = field
    for (const text of texts) {
      for (let first = 0; first <= text.length;) {
        const found = separator === '' ? -1 : text.indexOf(separator, first)
        const end = found < 0 ? text.length : found
        if (end - first > limits.termBytes) throw beyondLimit('A tag', limits.termBytes, 'bytes')
        const tag = separator === '' ? text : withoutOuterSpace(text, first, end)
        this.#countValue()
        if (tag !== '' || flags.has('INDEXEMPTY'))
          this.#addPlain(tagTerm(field, flags.has('CASESENSITIVE') ? tag : foldCase(tag)), 0)
        if (this.#work.spend(lookupUnits + end - first)) yield
        first = end + 1
      }
    }
  }

  *#addTexts({ field, texts }: FieldValues, language: Language): Steps<void> {
    const stemLanguage = field.flags.has('NOSTEM') ? undefined : language
    for (const [at, text] of texts.entries()) {
      if (at > 0) this.#position += valueGap
      if (text === '' && field.flags.has('INDEXEMPTY')) this.#addPlain(emptyTextTerm, field.textNumber)
      const words = new WordReader(text, { hasParts: true })
      while (!this.#addWords(words, field, stemLanguage)) yield
      if (this.#work.spend(lookupUnits)) yield
    }
  }

  /** Adds words until it is time for a pause. Returns whether it has reached the end. */
  #addWords(
    words: WordReader,
    { textNumber, weight, isPhonetic }: Field,
    language: Language | undefined,
  ): boolean {
    const { terms } = this.#segment
    for (;;) {
      const before = words.at
      const word = words.next()
      if (word === undefined) return true
      let units = lookupUnits + words.at - before
      if (!words.isPart) this.#hasPosition = false
      if (word !== '' && !this.#stopWords.has(word)) {
        this.#countValue()
        const term = terms.termOf(word)
        if (!this.#hasPosition) this.#position++
        this.#hasPosition = true
        if (this.#add(term, textNumber, this.#position)) term.frequency = 0
        term.frequency += weight
        this.length += weight
        this.frequencyMax = Math.max(this.frequencyMax, term.frequency)
        if (language !== undefined && word.length >= stemmedBytesMin) {
          if (term.stemLanguage !== language) {
            const stem = language.stem(word)
            term.stem = stem === word ? undefined : terms.termOf(stemTerm(stem))
            term.stemLanguage = language
            units += stemUnits
          }
          if (term.stem !== undefined) terms.add(term.stem, this.#doc, textNumber, this.#position)
        }
        if (isPhonetic && word.length >= phoneticBytesMin) {
          const code = phoneticCodeOf(word)
          if (code !== undefined)
            terms.add(terms.termOf(phoneticTerm(code)), this.#doc, textNumber, this.#position)
          units += stemUnits
        }
      }
      if (this.#work.spend(units)) return false
    }
  }

  #addPlain(text: string, textNumber: number): void {
    this.#add(this.#segment.terms.termOf(text), textNumber, -1)
  }

  /** Returns whether the document did not have the term yet. */
  #add(term: OpenTerm, textNumber: number, position: number): boolean {
    const isNew = this.#segment.terms.add(term, this.#doc, textNumber, position)
    if (isNew && ++this.#termCount > limits.documentTermCount)
      throw beyondLimit('A document', limits.documentTermCount, 'different words and tags')
    return isNew
  }

  #countValue(): void {
    if (++this.#valueCount > limits.documentValueCount) throw tooManyValues()
  }
}

/** `trim` would also take 0xa0, which can be the last byte of a character. */
function withoutOuterSpace(text: string, first: number, end: number): string {
  let [low, high] = [first, end]
  while (low < high && isSpace(text.charCodeAt(low))) low++
  while (low < high && isSpace(text.charCodeAt(high - 1))) high--
  return text.slice(low, high)
}
