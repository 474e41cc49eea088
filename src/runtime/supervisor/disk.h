/* Disk usage measurement (disk.c). */
#ifndef MESOCTL_DISK_H
#define MESOCTL_DISK_H

int serve_disk(void);

#endif
