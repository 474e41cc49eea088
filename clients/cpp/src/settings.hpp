#pragma once

#include "mesoctl/client.hpp"

namespace mesoctl::detail {

/// The effective options. Each master is `HOST:PORT`, and a token implies a CA file.
struct Settings : ConnectOptions {
  bool is_readonly = false;
};

Settings resolve_settings(const ConnectOptions& options);

/// Returns the `HOST:PORT` of an address or URL. Throws BAD_INPUT.
std::string parse_address(const std::string& text);

}  // namespace mesoctl::detail
