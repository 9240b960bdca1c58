// Package poller watches the sockets of many clients for one goroutine.
//
// With package net each connection has a goroutine that sleeps until something arrives. To wake it costs more
// than most commands take. A Poller tells one goroutine instead, many at a time, which connections can be read
// (Wait), and that reads them itself, without waiting (ReadNow, WriteNow).
//
// A Conn is a net.Conn all the same. Whoever has to wait for one client does so by Read, Write and deadlines
// in a goroutine of its own, as long as somebody goes on calling Wait: that is what wakes the goroutine. A
// connection is told of by Wait only while it is parked, which is when nobody else reads it.
//
// It needs Linux; elsewhere New says that it is not supported.
package poller
