// For each package that others depend on: how many do, and its installed size. Records have the key COPY/NAME, and a stanza of
// Debian's package index as their value.
import { program } from 'quorate/streams'

const name = process.env.PROGRAM_NAME
const dependents = program(name)
const packages = dependents.stream('packages', { format: 'text' })
const sizes = packages
  .map((stanza) => Number(/^Installed-Size: (\d+)/m.exec(stanza)?.[1] ?? 0))
  .groupBy()
  .latest({ name: 'sizes' })
packages
  .flatMap((stanza, { key }) => Array.from(dependenciesOf(stanza), (each) => `${key.split('/')[0]}/${each}`))
  .groupBy((dependency) => dependency)
  .count({ name: 'counts' })
  .join(sizes, (count, size) => `${count} ${size}`)
  .to(name, { format: 'text' })

export default dependents

function dependenciesOf(stanza) {
  const lists = stanza.match(/(?<=^(?:Pre-)?Depends: ).*/gm) ?? []
  return new Set(lists.flatMap((list) => list.match(/(?<=^|[,|] ?)[a-z0-9][a-z0-9+.-]*/g)))
}
