// Command poweroff shuts down the ext4 file system at a mount point without writing its dirty pages or its journal.
package main

import (
	"log"
	"os"
	"syscall"
	"unsafe"
)

const (
	ext4IocShutdown = 0x8004587d
	noLogFlush      = 2
	loopMajor       = 7
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: poweroff MOUNTPOINT")
	}
	// The request applies to a whole file system. Refuse a plain folder, which belongs to some other file system.
	var folder, parent syscall.Stat_t
	if syscall.Stat(os.Args[1], &folder) != nil || syscall.Stat(os.Args[1]+"/..", &parent) != nil ||
		folder.Dev == parent.Dev || folder.Dev>>8&0xfff != loopMajor {
		log.Fatalf("%s is not the mount point of a loop device", os.Args[1])
	}
	file, err := os.Open(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	flags := uint32(noLogFlush)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, file.Fd(), ext4IocShutdown, uintptr(unsafe.Pointer(&flags))); errno != 0 {
		log.Fatal(errno)
	}
}
