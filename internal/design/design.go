// Package design has the colours, type and spacing that the console and the gateway's pages share.
package design

import _ "embed"

// CSS begins the style sheet of every page. It defines the variables, and styles plain elements.
//
//go:embed base.css
var CSS string
