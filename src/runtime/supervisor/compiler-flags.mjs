// The supervisor's compiler flags. Its fuzz targets and its build with sanitizers use them too.
export const FLAGS = [
  // C23 by the name that GCC 12 knows. Releases are compiled with Debian 12's GCC, so use only what that supports.
  '-std=gnu2x',
  '-O2',
  '-Wall',
  '-Wextra',
  '-Werror',
  '-Wshadow',
  '-fstack-protector-strong',
  '-D_FORTIFY_SOURCE=2',
];
