// fetch.mjs ADDRESS CID reads all files of a folder at once from one node, and prints their bytes.
// Helia has its defaults, but no bootstrappers, routers or gateways.
import { withBitswap } from '@helia/bitswap'
import { libp2pDefaults, withLibp2pLight } from '@helia/libp2p'
import { unixfs } from '@helia/unixfs'
import { multiaddr } from '@multiformats/multiaddr'
import { createHeliaLight } from 'helia'
import { CID } from 'multiformats/cid'

const [address, root] = process.argv.slice(2)
const { transports, connectionEncrypters, streamMuxers, services: { identify, ping } } = libp2pDefaults()
const helia = withBitswap(withLibp2pLight(createHeliaLight(),
  { transports, connectionEncrypters, streamMuxers, services: { identify, ping } }))
await helia.start()
helia.libp2p.addEventListener('peer:disconnect', () => {
  console.error('the connection has ended')
  process.exit(1)
})
await helia.libp2p.dial(multiaddr(address))

const fs = unixfs(helia)
let bytes = 0
await Promise.all((await Array.fromAsync(fs.ls(CID.parse(root)))).map(async file => {
  for await (const chunk of fs.cat(file.cid)) bytes += chunk.length
}))
console.log(bytes)
process.exit()
