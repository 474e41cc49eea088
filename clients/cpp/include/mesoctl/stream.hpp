#pragma once

#include <exception>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

namespace mesoctl {

/// The input iterator of a source whose `next()` blocks, and returns `std::nullopt` at the end.
template <class Source, class T>
class StreamIterator {
 public:
  /// @{
  /// Implements `std::input_iterator`.
  using value_type = T;
  using difference_type = std::ptrdiff_t;

  explicit StreamIterator(Source& source) : source_(&source), current_(source.next()) {}
  StreamIterator(StreamIterator&&) noexcept = default;
  StreamIterator& operator=(StreamIterator&&) noexcept = default;
  ~StreamIterator() {
    if constexpr (requires { source_->on_unwind(); }) {
      if (std::uncaught_exceptions() > exceptions_) source_->on_unwind();
    }
  }

  T& operator*() const { return *current_; }  // NOLINT(bugprone-unchecked-optional-access)
  StreamIterator& operator++() {
    current_.reset();
    if (auto next = source_->next()) current_.emplace(std::move(*next));
    return *this;
  }
  void operator++(int) { ++*this; }
  bool operator==(std::default_sentinel_t /*end*/) const { return !current_; }
  /// @}

 private:
  Source* source_;
  mutable std::optional<T> current_;
  int exceptions_ = std::uncaught_exceptions();
};

/// A single-pass range that fetches its elements on demand. Use it from one thread at a time.
template <class T>
class Stream {
 public:
  /// Takes a function that behaves as next() does.
  explicit Stream(std::function<std::optional<T>()> next) : next_(std::move(next)) {}

  /// Waits for the next element. Returns `std::nullopt` at the end. After an Error, calling it again resumes.
  std::optional<T> next() { return next_(); }
  /// Waits for the first element, and returns an input iterator.
  StreamIterator<Stream, T> begin() { return StreamIterator<Stream, T>(*this); }
  /// Returns the sentinel of the range.
  static std::default_sentinel_t end() { return {}; }

 private:
  std::function<std::optional<T>()> next_;
};

}  // namespace mesoctl
