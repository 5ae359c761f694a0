// The languages of documents and queries, and their Snowball stemmers.
import { stemmer as arabic } from '@orama/stemmers/arabic'
import { stemmer as armenian } from '@orama/stemmers/armenian'
import { stemmer as danish } from '@orama/stemmers/danish'
import { stemmer as dutch } from '@orama/stemmers/dutch'
import { stemmer as finnish } from '@orama/stemmers/finnish'
import { stemmer as french } from '@orama/stemmers/french'
import { stemmer as german } from '@orama/stemmers/german'
import { stemmer as greek } from '@orama/stemmers/greek'
import { stemmer as hungarian } from '@orama/stemmers/hungarian'
import { stemmer as hindi } from '@orama/stemmers/indian'
import { stemmer as indonesian } from '@orama/stemmers/indonesian'
import { stemmer as irish } from '@orama/stemmers/irish'
import { stemmer as italian } from '@orama/stemmers/italian'
import { stemmer as lithuanian } from '@orama/stemmers/lithuanian'
import { stemmer as nepali } from '@orama/stemmers/nepali'
import { stemmer as norwegian } from '@orama/stemmers/norwegian'
import { stemmer as portuguese } from '@orama/stemmers/portuguese'
import { stemmer as romanian } from '@orama/stemmers/romanian'
import { stemmer as russian } from '@orama/stemmers/russian'
import { stemmer as serbian } from '@orama/stemmers/serbian'
import { stemmer as spanish } from '@orama/stemmers/spanish'
import { stemmer as swedish } from '@orama/stemmers/swedish'
import { stemmer as tamil } from '@orama/stemmers/tamil'
import { stemmer as turkish } from '@orama/stemmers/turkish'
import { stem as english } from 'porter2'
import { shown } from './arguments.ts'
import { Refused, unsupported } from './limits.ts'
import { asUnicode, ownCopy } from './words.ts'

const stemmers: Readonly<Record<string, (word: string) => string>> = {
  arabic,
  armenian,
  danish,
  dutch,
  english,
  finnish,
  french,
  german,
  greek,
  hindi,
  hungarian,
  indonesian,
  irish,
  italian,
  lithuanian,
  nepali,
  norwegian,
  portuguese,
  romanian,
  russian,
  serbian,
  spanish,
  swedish,
  tamil,
  turkish,
}
/** Redis has these too. */
const missingLanguages = ['basque', 'catalan', 'chinese', 'malay', 'tagalog', 'yiddish']
/** A document's word has a stem only if it has this many bytes. */
export const stemmedBytesMin = 4
const stemmedBytesMax = 128
const cachedCountMax = 32_768

export interface Language {
  readonly name: string
  /** Returns the stem of a word in lower case. */
  stem(word: string): string
}

const languages = new Map(
  Object.entries(stemmers).map(([name, stemmer]) => [name, languageOf(name, stemmer)]),
)

export function findLanguage(name: string): Language | undefined {
  return languages.get(shown(name).toLowerCase())
}

/** Like `findLanguage`, but throws `Refused` for a name without a stemmer. */
export function languageNamed(name: string): Language {
  const language = findLanguage(name)
  if (language !== undefined) return language
  const isMissing = missingLanguages.includes(shown(name).toLowerCase())
  throw isMissing ? unsupported(`The language ${name}`) : new Refused(`Invalid language \`${shown(name)}\``)
}

function languageOf(name: string, stemmer: (word: string) => string): Language {
  const cache = new Map<string, string>()
  return {
    name,
    stem(word) {
      if (word.length > stemmedBytesMax) return word
      let stem = cache.get(word)
      if (stem !== undefined) return stem
      if (cache.size === cachedCountMax) cache.clear()
      const own = ownCopy(word)
      stem = asUnicode(own, stemmer) || own
      cache.set(own, stem)
      return stem
    },
  }
}
