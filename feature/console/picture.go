package console

import (
	"bytes"
	"image"
	"image/color"
	_ "image/gif"
	"image/jpeg"
	_ "image/png"
	"net/http"
	"sync"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/underlay/underlay/proxy/fault"
)

const (
	// smallSide and largeSide are the maximum lengths of a picture's longer side, in pixels: smallSide
	// in lists, and largeSide in previews.
	smallSide, largeSide = 96, 720
	// maxThumbnails is how many small pictures are cached. Each has a few kilobytes.
	maxThumbnails = 500
	// samples is how many source pixels are averaged per output pixel, along each axis.
	samples = 4
)

// picturePages has the pages that serve scaled-down images.
type picturePages struct {
	reader     *contentReader
	thumbnails *lru.Cache[string, []byte] // the cached small pictures as JPEG, by CID
	scaling    sync.Mutex                 // held while an image is decoded
}

func newPicturePages(reader *contentReader) *picturePages {
	// lru.New fails only for a size below 1.
	thumbnails, _ := lru.New[string, []byte](maxThumbnails)
	return &picturePages{reader: reader, thumbnails: thumbnails}
}

func (pg *picturePages) routes() []route {
	return []route{{"GET", pinsRoot + "/{cid}/picture", pg.picture}}
}

// picture serves a thumbnail for the list or, with ?large, a larger image for the item's page. The
// response is always a JPEG that this peer has encoded, never the original file.
func (pg *picturePages) picture(c *call) error {
	file, err := parseCID(c.r.PathValue("cid"))
	if err != nil {
		return err
	}
	side := smallSide
	if c.r.URL.Query().Has("large") {
		side = largeSide
	}
	made, err := pg.pictureOf(c, file.String(), side)
	if err != nil {
		return err
	}
	return c.send(http.StatusOK, "image/jpeg", cacheForever, made)
}

// pictureOf returns the picture of a CID, and caches small ones. It scales one image at a time.
func (pg *picturePages) pictureOf(c *call, cid string, side int) ([]byte, error) {
	if made, ok := pg.thumbnails.Get(cid); ok && side == smallSide {
		return made, nil
	}
	pg.scaling.Lock()
	defer pg.scaling.Unlock()
	if made, ok := pg.thumbnails.Get(cid); ok && side == smallSide {
		return made, nil // another request cached the thumbnail while this one waited for the lock
	}
	if err := c.ctx.Err(); err != nil {
		return nil, err // the browser has disconnected
	}
	file, err := pg.reader.readHead(c.ctx, cid, maxImage)
	if err != nil {
		return nil, err
	}
	made, err := shrink(file, side)
	if err == nil && side == smallSide {
		pg.thumbnails.Add(cid, made)
	}
	return made, err
}

// shrink scales an image down until its longer side has at most the given number of pixels, and
// encodes it as JPEG.
func shrink(file []byte, side int) ([]byte, error) {
	err := checkSize(file)
	var whole image.Image
	if err == nil {
		whole, _, err = image.Decode(bytes.NewReader(file))
	}
	if err != nil {
		return nil, fault.Errorf(http.StatusUnsupportedMediaType, "scale the image: %w", err)
	}
	whole = rotate(file, whole)
	bounds := whole.Bounds()
	longer := max(bounds.Dx(), bounds.Dy(), side)
	small := image.NewRGBA(image.Rect(0, 0, max(1, bounds.Dx()*side/longer),
		max(1, bounds.Dy()*side/longer)))
	for y := range small.Bounds().Dy() {
		for x := range small.Bounds().Dx() {
			small.Set(x, y, average(whole, small.Bounds(), x, y))
		}
	}
	var made bytes.Buffer
	err = jpeg.Encode(&made, small, &jpeg.Options{Quality: 80})
	return made.Bytes(), err
}

// average returns the colour of a pixel in the scaled-down image, as the mean of samples from the
// original. Transparent parts become white.
func average(whole image.Image, small image.Rectangle, x, y int) color.Color {
	const white = 0xffff
	from := whole.Bounds()
	wide := small.Dx() * samples
	high := small.Dy() * samples
	var red, green, blue uint32
	for i := range samples {
		for j := range samples {
			r, g, b, a := whole.At(from.Min.X+(x*samples+i)*from.Dx()/wide,
				from.Min.Y+(y*samples+j)*from.Dy()/high).RGBA()
			red = red + r + white - a
			green = green + g + white - a
			blue = blue + b + white - a
		}
	}
	const n = samples * samples
	return color.RGBA64{R: uint16(red / n), G: uint16(green / n), B: uint16(blue / n), A: white}
}
