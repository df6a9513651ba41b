//go:build !linux

package packs

func startWriting(string, int64, int64) {}

func dropPages(string, int64, int64) {}
