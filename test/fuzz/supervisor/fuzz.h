/* Helpers that the supervisor's fuzz targets share. */
#ifndef MESOCTL_FUZZ_H
#define MESOCTL_FUZZ_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

/* Longer inputs are ignored, so that the targets can use buffers of a fixed size. */
#define MAX_INPUT_BYTES 4096

#define CHECK(condition) \
  ((condition) ? (void)0 : (fprintf(stderr, "%s:%d: check failed: %s\n", __FILE__, __LINE__, #condition), abort()))

/* libFuzzer's entry point. Returns 0, or -1 to keep the input out of the corpus. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct bytes {
  const uint8_t *at;
  size_t size;
};

static inline size_t min_size(size_t a, size_t b) {
  return a < b ? a : b;
}

/* Removes up to `size` bytes from the start of `input`, and returns them. */
static inline struct bytes take(struct bytes *input, size_t size) {
  struct bytes head = {input->at, min_size(size, input->size)};
  *input = (struct bytes){input->at + head.size, input->size - head.size};
  return head;
}

/* Removes a little-endian number of `size` bytes. Missing bytes are 0. */
static inline size_t take_number(struct bytes *input, size_t size) {
  struct bytes digits = take(input, size);
  size_t value = 0;
  while (digits.size > 0) value = value << 8 | digits.at[--digits.size];
  return value;
}

/* Removes a length byte and that many bytes, and returns the latter. */
static inline struct bytes take_counted(struct bytes *input) {
  return take(input, take_number(input, 1));
}

#endif
