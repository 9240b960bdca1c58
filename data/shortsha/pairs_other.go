//go:build !amd64 || purego

package shortsha

func (*Batch) inPairs() bool { return false }
