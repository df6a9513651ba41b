// Prints the outcome of each call of kubo-rpc-client, as one JSON list.
// Usage: node itemerrors.mjs CALLS, a JSON list of {URL, Peer, Code}
import { create, CID } from 'kubo-rpc-client'

const outcomes = []
for (const call of JSON.parse(process.argv[2])) {
  const ipfs = create({ url: call.URL, headers: call.Peer ? { 'X-Underlay-Peer': call.Peer } : {} })
  try {
    let text = ''
    for await (const item of await new Function('ipfs', 'CID', `return ${call.Code}`)(ipfs, CID) ?? []) {
      text += JSON.stringify(item, (_, value) => value instanceof Error ? value.message : value)
    }
    outcomes.push({ Text: text })
  } catch (error) {
    outcomes.push({ Failed: true, Text: error.message })
  }
}
console.log(JSON.stringify(outcomes))
