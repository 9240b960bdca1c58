//go:build !linux

package poller

import (
	"errors"
	"os"
)

// events is nothing here: open refuses, and so nothing else is called.
type events struct{}

func (*events) open() error                 { return errors.ErrUnsupported }
func (*events) close() error                { return nil }
func (*events) add(int, int32, bool) error  { return errors.ErrUnsupported }
func (*events) change(int, int32, bool)     {}
func (*events) remove(int)                  {}
func (*events) interrupt()                  {}
func (*events) poll(uintptr) (int, error)   { return 0, errors.ErrUnsupported }
func (*events) wait() (int, error)          { return 0, errors.ErrUnsupported }
func (*events) of(int) (int, int32)         { return -1, 0 }
func (*events) what(int) (in, out, up bool) { return }

func take(Watchable) (int, error)      { return 0, errors.ErrUnsupported }
func fileOf(int) (*os.File, error)     { return nil, errors.ErrUnsupported }
func readFD(int, []byte) (int, error)  { return 0, errors.ErrUnsupported }
func writeFD(int, []byte) (int, error) { return 0, errors.ErrUnsupported }
func shutdownFD(int) error             { return errors.ErrUnsupported }
func lingerFD(int, int) error          { return errors.ErrUnsupported }
func closeFD(int)                      {}
