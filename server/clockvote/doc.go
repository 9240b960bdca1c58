// Package clockvote checks a process's wall clock against those of the other servers and the bucket.
//
// It gathers the readings, and package wallclock decides. It needs neither etcd nor a valid certificate, because a
// wrong clock takes both away. It never sets a clock: its callers postpone what depends on the date.
package clockvote
