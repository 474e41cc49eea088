/* Project quotas for directories (projects.c). */
#ifndef MESOCTL_PROJECTS_H
#define MESOCTL_PROJECTS_H

int serve_projects(void);
/* Returns 0 if the file system of `path` enforces project quotas, otherwise an errno. */
int projects_probe(const char *path);

#endif
