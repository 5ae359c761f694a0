// Reads the tables of docs/reference/compatibility/redis.md.
import { readFileSync } from 'node:fs'

const redisPage: string = readFileSync('docs/reference/compatibility/redis.md', 'utf8')

/** The cells of the rows of the table below a heading. */
function rowsBelow(heading: string): readonly (readonly string[])[] {
  const section = redisPage.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? ''
  const rows = section.split('\n').filter((line) => line.startsWith('|'))
  return rows.slice(2).map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  )
}

/** The names in one column. Those of subcommands are written as in COMMAND LIST, such as `CLIENT|ID`. */
function namesIn(heading: string, column: number): readonly string[] {
  return rowsBelow(heading).flatMap((cells) => {
    const names = (cells[column] ?? '').split(' ').filter((name) => name !== '')
    return heading === 'Subcommands' ? names.map((name) => `${cells[0]}|${name}`) : names
  })
}

export const listed: Readonly<Record<'commands' | 'subcommands' | 'missingSubcommands', readonly string[]>> =
  {
    commands: namesIn('Commands', 1),
    subcommands: namesIn('Subcommands', 1),
    missingSubcommands: namesIn('Subcommands', 2),
  }

/** Quorate has them, and Redis 7.4 does not. */
export const notInRedis: readonly string[] = [
  ...'DELEX DELIFEQ DIGEST INCREX MSETEX'.split(' '),
  ...'HGETDEL HGETEX HSETEX'.split(' '),
  ...'XACKDEL XCFGSET XDELEX XIDMPRECORD XNACK'.split(' '),
  ...`ARRAPPEND ARRINDEX ARRINSERT ARRLEN ARRPOP ARRTRIM CLEAR DEBUG DEL FORGET GET MERGE MGET MSET NUMINCRBY NUMMULTBY NUMPOWBY
    OBJKEYS OBJLEN RESP SET STRAPPEND STRLEN TOGGLE TYPE`
    .split(/\s+/)
    .map((name) => `JSON.${name}`),
  ...'AGGREGATE ALIASADD ALIASDEL ALIASUPDATE ALTER CONFIG CREATE CURSOR DROPINDEX INFO SEARCH TAGVALS _LIST'
    .split(' ')
    .map((name) => `FT.${name}`),
  'PEEK',
  'VDEL',
  'VGET',
  'VSET',
]
