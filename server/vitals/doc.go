// Package vitals measures a server's own machine: its disks, its etcd member, its snapshot processes, its way to the
// bucket, and the clusters as its probes see them.
//
// Each source has a loop of its own, so one that hangs delays no other. A reader gets the latest measurements and their
// age without waiting for any source. Nothing here decides: packages health and rolemove compare the machines.
package vitals
