package console

import (
	"bytes"
	"context"
	"image"
	"image/color"
	_ "image/gif"
	"image/jpeg"
	_ "image/png"
	"net/http"
	"net/url"
	"strconv"

	"github.com/underlay/underlay/proxy/fault"
)

const (
	// smallSide and largeSide are the longer sides of the pictures in the list and on a pin's page.
	smallSide, largeSide = 96, 720
	// maxCached is how many small pictures are cached. Each has a few kilobytes.
	maxCached = 500
	// samples is how many source pixels are averaged per output pixel, along each axis.
	samples = 4
)

// picture serves a thumbnail for the list or, with ?large, a larger image for the item's page. The
// response is always a JPEG that this peer has encoded, never the original file.
func picture(c *call) error {
	file, err := parseCID(c.r.PathValue("cid"))
	if err != nil {
		return err
	}
	side := smallSide
	if c.r.URL.Query().Has("large") {
		side = largeSide
	}
	made, err := c.pictureOf(file.String(), side)
	if err != nil {
		return err
	}
	return c.send(http.StatusOK, "image/jpeg", immutable, made)
}

// pictureOf returns the picture of a CID, and caches small ones. It scales one image at a time.
func (c *call) pictureOf(cid string, side int) ([]byte, error) {
	if made, ok := c.pictures.Get(cid); ok && side == smallSide {
		return made, nil
	}
	c.scaling.Lock()
	defer c.scaling.Unlock()
	if made, ok := c.pictures.Get(cid); ok && side == smallSide {
		return made, nil // another request has scaled it meanwhile
	}
	if err := c.ctx.Err(); err != nil {
		return nil, err // the browser has disconnected
	}
	file, err := c.content(c.ctx, cid, maxImage)
	if err != nil {
		return nil, err
	}
	made, err := shrink(file, side)
	if err == nil && side == smallSide {
		c.pictures.Add(cid, made)
	}
	return made, err
}

// content reads the beginning of a file. It reads only from the cluster, not from the IPFS network.
func (c *Console) content(ctx context.Context, cid string, length int) (data []byte, err error) {
	err = c.runCommand(ctx, "cat", url.Values{"arg": {"/ipfs/" + cid}, "offline": {"true"},
		"length": {strconv.Itoa(length)}}, &data)
	return data, err
}

// shrink scales an image down until its longer side fits, and encodes it as JPEG.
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

// average returns the colour of a pixel in the small image. Transparent parts become white.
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
