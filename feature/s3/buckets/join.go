package buckets

import "context"

// maxRechunk bounds the bytes that join rechunks, because the client waits meanwhile.
const maxRechunk = 1 << 30

// join concatenates files by linking their leaves. If a file other than the last ends with a
// partial leaf, the CID would differ from that of a single upload. join then rechunks the content,
// unless it is private or larger than maxRechunk.
func (b *Bucket) join(ctx context.Context, to Target, files []Content) (_ Content, err error) {
	size, aligned := int64(0), true
	for i, file := range files {
		// A part that was stored before the bucket became private must be encrypted now.
		if file.SealedKey != to.key.sealed {
			files[i], err = rewrite(ctx, to, file)
			if err != nil {
				return Content{}, err
			}
		}
		aligned = aligned && size%leafBytes == 0
		size += file.Size
	}
	r, err := b.newReader(ctx, 0, size, files...)
	if err != nil {
		return Content{}, err
	}
	defer r.Close()
	if !aligned && size <= maxRechunk && to.key.block == nil {
		return FromReader(r)(ctx, to)
	}
	t := &fileBuilder{to: to}
	for r.left > 0 {
		leaf, _, _, err := r.next()
		if err != nil {
			return Content{}, err
		}
		if err := t.add(ctx, 0, leaf); err != nil {
			return Content{}, err
		}
	}
	return t.finish(ctx)
}
