"""Run Dask workers on a mesoctl cluster."""

from .cluster import MesoctlCluster

__all__ = ["MesoctlCluster"]
