// Keeps the generated part of a page current. It stands between `<!-- generated: COMMAND -->` and `<!-- end -->`.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'

const generatedPart = /(?<=<!-- generated: (.+) -->\n)[\s\S]*?(?=<!-- end -->)/

/** Fails unless the page has this text as its generated part. With REWRITE=1, it writes the text there instead. */
export function assertGenerated(path: string, text: string): void {
  const page = readFileSync(path, 'utf8')
  const [found, command] = generatedPart.exec(page) ?? assert.fail(`${path} has no generated part`)
  const wanted = `\n${text}\n\n`
  if (process.env.REWRITE === '1')
    writeFileSync(
      path,
      page.replace(generatedPart, () => wanted),
    )
  else assert.equal(found, wanted, `${path} is outdated: ${command}`)
}

/** Escapes a text for a cell of a Markdown table. */
export function cellOf(text: string): string {
  return text.replaceAll('|', '\\|')
}
